package storageprobe

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pveha/internal/process"
)

// NotMounted ends the fault of a mount point without a file system.
const NotMounted = " is not mounted"

// storageErrors are the errors of statfs(2) that show a failed storage. Others, such as EACCES, show nothing.
var storageErrors = []syscall.Errno{
	syscall.EIO, syscall.ESTALE, syscall.ENOTCONN, syscall.ECONNABORTED, syscall.ECONNREFUSED,
	syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ETIMEDOUT, syscall.ENODEV,
}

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
	return check{key: key, command: []string{"stat", "--file-system", "--format=", "--", d.path}, judge: d.judgeStat}, nil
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
	return Result{Known: true, Fault: d.path + NotMounted}
}

func (d *directory) judgeStat(output string, succeeded bool) Result {
	if succeeded {
		return Result{Known: true}
	}
	message := strings.ToLower(strings.TrimSpace(output))
	for _, errno := range storageErrors {
		if strings.HasSuffix(message, ": "+errno.Error()) {
			return Result{Known: true, Fault: d.path + " fails with '" + errno.Error() + "'"}
		}
	}
	return Result{}
}
