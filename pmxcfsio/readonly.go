package pmxcfsio

import (
	"cmp"
	"syscall"
)

// NewReadOnly returns a cluster file system on which every change and every lock fails, because it has no
// means to make one. root is as in [Config], and ipc may be nil.
func NewReadOnly(root string, ipc IPC) (*FS, error) {
	cfg := Config{Root: root, Mount: readOnly{systemMount{root: cmp.Or(root, DefaultRoot)}}}
	if ipc != nil {
		cfg.IPC = struct{ IPC }{ipc} // without the method that writes to the cluster log
	}
	return New(cfg)
}

// reading is the part of a [Mount] that changes nothing.
type reading interface {
	Lstat(name string) (Info, error)
	Fresh(name string) (Info, error)
	ReadFile(name string) ([]byte, error)
	ReadDir(name string) ([]string, error)
}

type readOnly struct{ reading }

func (readOnly) Create(string, []byte) error { return syscall.EROFS }
func (readOnly) Rename(string, string) error { return syscall.EROFS }
func (readOnly) Unlink(string) error         { return syscall.EROFS }
func (readOnly) Mkdir(string) error          { return syscall.EROFS }
func (readOnly) Rmdir(string) error          { return syscall.EROFS }
func (readOnly) Utime(string, int64) error   { return syscall.EROFS }
