package proxmox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"pveha/hactl/historyquery"
	"pveha/internal/process"
)

// answerTime limits a question. pvesh waits for each storage that does not answer.
const answerTime = time.Minute

// commandLine returns the words that run a program on a node.
func (n Nodes) commandLine(ctx context.Context, node string, words []string) ([]string, error) {
	if node == n.Local {
		return words, nil
	}
	peers, err := n.Peers(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(peers, func(p historyquery.Peer) bool { return p.Name == node })
	if i < 0 {
		return nil, fmt.Errorf("no such cluster node '%s'", node)
	}
	login, err := peers[i].SSHArguments()
	if err != nil {
		return nil, err
	}
	line := append([]string{"ssh"}, login...)
	for _, word := range words {
		line = append(line, quoted(word))
	}
	return line, nil
}

// quoted protects a word from the shell of the other node.
func quoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// run runs a program on a node, and returns its standard output. pvesh also prints warnings when it succeeds.
func (n Nodes) run(ctx context.Context, node string, words []string) (string, error) {
	return n.RunWith(ctx, node, words, nil, answerTime)
}

// RunWith runs a program on a node with a standard input, which may be nil, and a time limit. It returns the standard output.
func (n Nodes) RunWith(ctx context.Context, node string, words []string, input io.Reader, limit time.Duration) (string, error) {
	line, err := n.commandLine(ctx, node, words)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := process.GroupCommand(ctx, line[0], line[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &stdout, &stderr
	switch err := cmd.Run(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // a mount helper may keep the output open
		return stdout.String(), nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return "", fmt.Errorf("no answer within %v", limit)
	case lastLine(stderr.String()) != "":
		return "", fmt.Errorf("%.300s", lastLine(stderr.String()))
	default:
		return "", fmt.Errorf("%s: %w", line[0], err)
	}
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
}

// Unit is the systemd unit of the driver.
const Unit = "pve-ha-drain.service"

// StartDriver starts the unit. It restarts it, because the driver of an earlier run may not have exited yet.
func (n Nodes) StartDriver(ctx context.Context) error {
	if _, err := n.run(ctx, n.Local, []string{"systemctl", "restart", Unit}); err != nil {
		return fmt.Errorf("cannot start %s: %w", Unit, err)
	}
	return nil
}
