package hactl

import (
	"context"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"time"

	"pveha/internal/store"
	hanode "pveha/node"
	"pveha/node/cpg"
	"pveha/node/hang"
)

const (
	// probeTime is how long a report waits for the mount, and then for the IPC, before it does without them.
	probeTime = 2 * time.Second
	// probeStartTime is how long it waits for the program that probes the mount to start, which is slow on a busy node.
	probeStartTime = 4 * time.Second
	// avoidTime is for how long it does without them. A command that keeps running then tries them again.
	avoidTime = 30 * time.Second
)

// localHang is what [localNode.avoidHangs] has found.
type localHang struct {
	condition hang.Condition
	until     time.Time
}

// current returns "" if nothing hangs, or if that is no longer known.
func (h localHang) current() hang.Condition {
	if time.Now().After(h.until) {
		return ""
	}
	return h.condition
}

// avoidHangs implements [cli.ReadEnv.AvoidHangs].
func (l *localNode) avoidHangs(ctx context.Context) {
	files, isPmxcfs := l.cfg.FS.(hanode.Pmxcfs)
	if !isPmxcfs {
		return
	}
	isMute := func() bool { return files.IsMute(ctx, probeTime) }
	l.hang.condition = startMountProbe(ctx, files.Root(), l.cfg.Node).judge(isMute)
	if l.hang.condition == "" {
		return
	}
	if l.hang.condition == hang.Hung {
		files.AvoidIPC(avoidTime)
	}
	files.AvoidMount(avoidTime)
	l.hang.until = time.Now().Add(avoidTime)
}

// mountProbe has the channels that are closed when a probe begins its lookups, and when it has ended.
type mountProbe struct{ began, ended chan struct{} }

// startMountProbe looks up a missing name in the directories that a report needs. A write that hangs blocks that in its
// directory, and not even SIGKILL ends the wait. Another process therefore does it, and is left behind if it hangs.
func startMountProbe(ctx context.Context, root, node string) mountProbe {
	names := []string{""} // the error message for this name needs no file system, and shows that the program runs
	for _, file := range []string{store.DatacenterFile, store.ManagerStatusFile, store.LockPath(store.ManagerLock), store.LRMStatusFile(node)} {
		names = append(names, filepath.Join(root, file+".absent"))
	}
	stat := exec.CommandContext(ctx, "/usr/bin/stat", names...)
	stat.Env = []string{"LC_ALL=C"}
	probe := mountProbe{began: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(probe.ended)
		messages, err := stat.StderrPipe()
		if err != nil || stat.Start() != nil {
			return
		}
		_, _ = messages.Read(make([]byte, 1)) // after an error the program has ended
		close(probe.began)
		_, _ = io.Copy(io.Discard, messages) // likewise
		_ = stat.Wait()                      // it fails, as the names are missing
	}()
	return probe
}

// judge waits for the probe, and returns "" unless pmxcfs hangs. The mount has a second probeTime while isMute tests the IPC,
// so that one slow write is no hang.
func (p mountProbe) judge(isMute func() bool) hang.Condition {
	select {
	case <-p.ended:
		return ""
	case <-p.began:
	case <-time.After(probeStartTime): // nothing is known about the mount
		if isMute() {
			return hang.Hung
		}
		return ""
	}
	if p.endsBefore(time.After(probeTime)) {
		return ""
	}
	deadline := time.After(probeTime)
	condition := hang.Blocked
	if isMute() {
		condition = hang.Hung
	}
	if p.endsBefore(deadline) {
		return ""
	}
	return condition
}

func (p mountProbe) endsBefore(deadline <-chan time.Time) bool {
	select {
	case <-p.ended:
	case <-deadline:
	}
	select {
	case <-p.ended: // this wins if both are ready
		return true
	default:
		return false
	}
}

// StoreConditions implements snapshot.ConditionSource.
func (l *localNode) StoreConditions(ctx context.Context) (map[string]hang.Condition, store.Members, error) {
	local := l.hang.current()
	conditions := map[string]hang.Condition{}
	if local != "" {
		conditions[l.cfg.Node] = local
	}
	if l.cfg.CorosyncSocket == "" || local == hang.Hung {
		return conditions, store.Members{}, nil
	}
	members, err := l.Members(ctx)
	if err != nil || members.Cluster == nil {
		return conditions, members, err
	}
	groups := &cpg.Client{Name: l.cfg.CorosyncSocket}
	defer groups.Close()
	found, err := hang.Survey(ctx, groups, members)
	maps.Copy(conditions, found)
	return conditions, members, err
}
