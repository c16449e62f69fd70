//go:build vm

package vmtest

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// initrd is the file system of a guest, as a cpio archive in the "newc" format.
type initrd struct {
	archive bytes.Buffer
	seen    map[string]bool
	inode   int
}

func (r *initrd) entry(name string, mode uint32, rdev [2]int, data []byte) {
	name = strings.TrimPrefix(name, "/")
	r.inode++
	fmt.Fprintf(&r.archive, "070701%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%s\x00",
		r.inode, mode, 0, 0, 1, 0, len(data), 0, 0, rdev[0], rdev[1], len(name)+1, 0, name)
	r.pad()
	r.archive.Write(data)
	r.pad()
}

func (r *initrd) pad() {
	for r.archive.Len()%4 != 0 {
		r.archive.WriteByte(0)
	}
}

func (r *initrd) dir(name string) {
	if name == "/" || name == "." || r.seen[name] {
		return
	}
	r.dir(path.Dir(name))
	r.seen[name] = true
	r.entry(name, 0o040755, [2]int{}, nil)
}

func (r *initrd) file(t *testing.T, name, from string) {
	data, err := os.ReadFile(from)
	require.NoError(t, err)
	r.dir(path.Dir(name))
	r.entry(name, 0o100755, [2]int{}, data)
}

func (r *initrd) link(name, target string) {
	r.dir(path.Dir(name))
	r.entry(name, 0o120777, [2]int{}, []byte(target))
}

func (r *initrd) tree(t *testing.T, root string) {
	require.NoError(t, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			r.file(t, name, name)
		}
		return err
	}))
}

func (r *initrd) bytes() []byte {
	r.entry("TRAILER!!!", 0, [2]int{}, nil)
	return r.archive.Bytes()
}

// newInitrd creates the guest from this program, watchdog-mux and modules. In the
// guest, this program also serves as modprobe and journalctl.
func newInitrd(t *testing.T, kernelDir, mux string, modules ...string) *initrd {
	r := &initrd{seen: map[string]bool{}}
	self, err := os.Executable()
	require.NoError(t, err)
	r.dir("/dev")
	r.entry("/dev/console", 0o020600, [2]int{5, 1}, nil)
	for _, dir := range []string{"/proc", "/sys", "/run", "/tmp"} {
		r.dir(dir)
	}
	r.file(t, "/init", self)
	r.file(t, "/usr/sbin/watchdog-mux", mux)
	var add func(modules []string)
	add = func(modules []string) {
		for _, module := range modules {
			from := filepath.Join(kernelDir, module+".ko")
			if name := "/modules/" + module + ".ko"; !r.seen[name] && exists(from) { // or it is built in
				r.seen[name] = true
				r.file(t, name, from)
				add(dependencies(from))
			}
		}
	}
	add(modules)
	for _, program := range []string{"/sbin/modprobe", "/bin/journalctl", "/bin/sh", "/bin/client"} {
		r.link(program, "/init")
	}
	return r
}
