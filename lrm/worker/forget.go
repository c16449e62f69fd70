package worker

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// Forget removes the files in [LockDir] of the VMs and containers that are not to be kept, unless they are in use.
func (p *Pool) Forget(keep func(ha.SID) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	entries, _ := os.ReadDir(LockDir(p.cfg.Dir)) // the next call tries again
	files := map[ha.SID][]string{}
	for _, e := range entries {
		stem, _, _ := strings.Cut(e.Name(), ".")
		kind, id, _ := strings.Cut(stem, "-")
		sid := ha.SID(kind + ":" + id)
		isGuest := kind == "vm" || kind == "ct"
		if isGuest && !keep(sid) && p.entries[sid] == nil {
			files[sid] = append(files[sid], filepath.Join(LockDir(p.cfg.Dir), e.Name()))
		}
	}
	// Only a worker and its children lock these files, and no worker can begin meanwhile.
	for _, names := range files {
		if slices.ContainsFunc(names, mayBeLocked) {
			continue
		}
		for _, name := range names {
			_ = os.Remove(name) // the next call tries again
		}
	}
}

func mayBeLocked(name string) bool {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return true
	}
	defer f.Close()
	return tryLock(f) != nil
}
