package hactl

import (
	"context"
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
	if !isPmxcfs || !mountHangs(ctx, files.Root(), l.cfg.Node) {
		return
	}
	l.hang.condition = hang.Blocked
	if files.IsMute(ctx, probeTime) {
		l.hang.condition = hang.Hung
		files.AvoidIPC(avoidTime)
	}
	files.AvoidMount(avoidTime)
	l.hang.until = time.Now().Add(avoidTime)
}

// mountHangs looks up a missing name in the directories that a report needs. A write that hangs blocks that in its
// directory, and not even SIGKILL ends the wait. Another process therefore does it, and is left behind if it hangs.
func mountHangs(ctx context.Context, root, node string) bool {
	var names []string
	for _, file := range []string{store.DatacenterFile, store.ManagerStatusFile, store.LockPath(store.ManagerLock), store.LRMStatusFile(node)} {
		names = append(names, filepath.Join(root, file+".absent"))
	}
	probe := exec.CommandContext(ctx, "/usr/bin/stat", names...)
	probe.Env = []string{"LC_ALL=C"}
	if probe.Start() != nil {
		return false
	}
	ended := make(chan struct{})
	go func() {
		_ = probe.Wait() // it fails, as the names are missing
		close(ended)
	}()
	select {
	case <-ended:
		return false
	case <-time.After(probeTime):
		return true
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
