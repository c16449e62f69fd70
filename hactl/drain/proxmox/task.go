package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
)

// taskWords returns the call of pvesh for a task. The options for a running guest do no harm to a stopped one.
func taskWords(task record.Task) []string {
	path := record.APIPath(task.Node, task.SID)
	switch task.Action {
	case record.Start:
		return []string{"pvesh", "create", path + "/status/start"}
	case record.Shutdown:
		return []string{"pvesh", "create", path + "/status/shutdown", "--timeout", fmt.Sprint(int64(task.Timeout))}
	case record.Migrate:
	}
	words := []string{"pvesh", "create", path + "/migrate", "--target", task.Target}
	if task.SID.Type() != "vm" {
		words = append(words, "--restart", "1")
		if task.Timeout > 0 {
			words = append(words, "--timeout", fmt.Sprint(int64(task.Timeout)))
		}
		return words
	}
	words = append(words, "--online", "1")
	if task.LocalDisks {
		words = append(words, "--with-local-disks", "1")
	}
	if task.Conntrack {
		words = append(words, "--with-conntrack-state", "1")
	}
	return words
}

// Begin implements [drain.Nodes]. A signal or a broken pipe would abort the task, so it has its own session, and writes to
// files that outlive this process.
func (n Nodes) Begin(ctx context.Context, task record.Task) (drain.Job, error) {
	line, err := n.commandLine(ctx, task.Node, taskWords(task))
	if err != nil {
		return nil, err
	}
	stdout, err := unnamedFile()
	if err != nil {
		return nil, err
	}
	stderr, err := unnamedFile()
	if err != nil {
		_ = stdout.Close()
		return nil, err
	}
	cmd := exec.CommandContext(context.WithoutCancel(ctx), line[0], line[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", stdout, stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	j := &job{done: make(chan struct{})}
	go func() {
		defer close(j.done)
		defer stdout.Close()
		defer stderr.Close()
		err := cmd.Run()
		j.result = resultOf(tailOf(stdout), tailOf(stderr), err)
	}()
	return j, nil
}

func unnamedFile() (*os.File, error) {
	file, err := os.CreateTemp("", "pve-ha-drain")
	if err != nil {
		return nil, fmt.Errorf("cannot keep the output of a task: %w", err)
	}
	_ = os.Remove(file.Name()) // otherwise it merely stays
	return file, nil
}

// tailOf returns the end of a task's output.
func tailOf(file *os.File) string {
	const size = 16 << 10
	info, err := file.Stat()
	if err != nil {
		return ""
	}
	data, _ := io.ReadAll(io.NewSectionReader(file, max(0, info.Size()-size), size)) // what could be read is enough
	return string(data)
}

// resultOf interprets the output of a task that has ended. pvesh exits with 0 after a failed migration. It then prints only
// "migration aborted" or "migration problems" as its error, and the cause is the first error in the log of the task.
func resultOf(stdout, stderr string, exit error) drain.Result {
	text := cmp.Or(firstError(stdout), lastLine(stderr))
	if text == "" && exit != nil {
		text = exit.Error()
	}
	failed := lastLine(stderr) == "migration aborted" || lastLine(stderr) == "migration problems"
	return drain.Result{Ended: true, Failed: failed, Complaint: fmt.Sprintf("%.300s", text)}
}

type job struct {
	done   chan struct{}
	result drain.Result // valid once done is closed
}

func (j *job) Result() drain.Result {
	select {
	case <-j.done:
		return j.result
	default:
		return drain.Result{}
	}
}
