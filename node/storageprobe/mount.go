package storageprobe

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"pveha/internal/process"
)

// openAndStat is a shell script that opens the directory $0 and then calls statfs(2) on it, in one process. Both are
// needed: an open is often answered from a cache, and an evicted CephFS client still answers statfs.
const openAndStat = `command exec 0<"$0"; exec stat --file-system --format= -- "$0"`

// MountPoint returns a probe of a path at which a file system must be mounted. It calls statfs(2), which network
// file systems pass to their server. Local file systems answer it from memory, even if their disk has failed.
//
// owner distinguishes the probes of one path, which would otherwise take each other's child for a hung one.
func MountPoint(cfg Config, owner, path string) *Probe {
	d := &directory{owner: owner, path: path, resolved: filepath.Clean(path), mustBeMounted: true}
	return &Probe{cfg: cfg, subject: path, plan: d.plan}
}

// Directory is like [MountPoint] for a path that may be anywhere in a file system.
func Directory(cfg Config, owner, path string) *Probe {
	d := &directory{owner: owner, path: path, resolved: filepath.Clean(path)}
	return &Probe{cfg: cfg, subject: path, plan: d.plan}
}

type directory struct {
	owner         string
	path          string
	resolved      string // without symbolic links, as far as that is known
	mustBeMounted bool
}

func (d *directory) plan() (check, error) {
	mounts, err := process.Table{}.Mounts(os.Getpid())
	if err != nil || len(mounts) == 0 {
		return check{}, errors.Join(errors.New("no mount table"), err)
	}
	mount := mounts.Containing(d.resolved)
	// With the ID in the key, a new mount is probed even while a child hangs on the one that it has replaced.
	key := strings.Join([]string{d.owner, mount.ID, d.path}, " ")
	if d.mustBeMounted && mount.Point != d.resolved {
		return check{key: key, command: []string{"realpath", "--canonicalize-missing", "--", d.path}, judge: d.judgeRealPath}, nil
	}
	return check{key: key, command: []string{"sh", "-c", openAndStat, d.path}, judge: judgeAccess(d.path)}, nil
}

// judgeRealPath handles a path that is not in the mount table, but may be a link to a mount point.
func (d *directory) judgeRealPath(output string, succeeded bool) Result {
	if !succeeded {
		return Result{}
	}
	if resolved := strings.TrimSuffix(output, "\n"); resolved != d.resolved {
		d.resolved = resolved
		return Result{}
	}
	return Result{Known: true, Fault: d.path + " is not mounted", Cause: Absent}
}
