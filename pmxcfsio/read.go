package pmxcfsio

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"pveha/internal/platform"
	"pveha/pmxcfsio/ipcc"
)

// Read returns the content of a file. It returns [ErrAbsent] only if pmxcfs is mounted.
//
// Only the mount shows whether a missing file is being replaced. So it has to confirm that a file
// is absent, unless that was so at the last poll too. If it hangs, that is a timeout.
func (f *FS) Read(ctx context.Context, name string) ([]byte, error) {
	if err := checkName("read", name); err != nil {
		return nil, err
	}
	data, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) { return f.cfg.IPC.ReadFile(ctx, name) })
	if errors.Is(err, errUnanswered) || isKind(err, ErrAbsent) && !f.lookupCache.wasAbsent(name) {
		data, err = f.readMount(ctx, name)
	}
	f.lookupCache.note(name, err)
	if err != nil {
		return nil, failure("read", name, err)
	}
	return data, nil
}

// errUnanswered means that the IPC was not used, or did not answer.
var errUnanswered = platform.NewError("no answer of {pmxcfs}")

// ipcBackoff is how long the IPC is not used after it did not answer. Each request waits
// while pmxcfs restarts, and a daemon makes many in one round.
const ipcBackoff = 2 * time.Second

// ask makes a request over the IPC.
func (f *FS) ask(ctx context.Context, request func(context.Context) ([]byte, error)) ([]byte, error) {
	if f.cfg.IPC == nil {
		return nil, errUnanswered
	}
	f.ipc.Lock()
	backoff := f.ipc.failed && f.clock.Boot() < f.ipc.until
	f.ipc.Unlock()
	if backoff {
		return nil, errUnanswered
	}
	limited, cancel := f.mount.scheduler.WithTimeout(ctx, f.cfg.ReadTimeout, nil)
	defer cancel()
	data, err := request(limited)
	var answer *ipcc.RequestError
	unanswered := err != nil && !errors.As(err, &answer)
	f.ipc.Lock()
	f.ipc.failed = unanswered && ctx.Err() == nil
	f.ipc.until = f.clock.Boot() + ipcBackoff
	f.ipc.Unlock()
	// For an answer above 1 MiB, pmxcfs 9.1.6 drops the connection. Later ones send EMSGSIZE (server.c,
	// s1_msg_send_response), and other requests keep working. The mount has no such limit.
	if unanswered || errors.Is(err, syscall.EMSGSIZE) {
		return nil, errors.Join(errUnanswered, err)
	}
	return data, err
}

// If a process has a file open while it is replaced, FUSE renames it first, and its name is
// missing until the second rename: mostly for less than 5 ms, but on a busy machine or while
// writes hang for any time. A listing then shows the temporary file that replaces it.
const (
	hiddenPrefix  = ".fuse_hidden"
	replaceWindow = 100 * time.Millisecond // in which any sign of a replacement is believed
	replacePause  = time.Millisecond       // between two tries; longer after the window
	// abandonedAfter is the age, in seconds, from which a temporary file is left by a crash.
	abandonedAfter = 60
)

// readMount reads a file through the mount.
func (f *FS) readMount(ctx context.Context, name string) (data []byte, err error) {
	err = f.outlast(ctx, name, func() error {
		data, err = f.readWhole(ctx, name)
		return err
	})
	return data, err
}

// outlast repeats a read of a file while it is being replaced. If that does not end, it is a
// timeout.
func (f *FS) outlast(ctx context.Context, name string, look func() error) error {
	for waited := time.Duration(0); ; {
		absent := look()
		if !errors.Is(absent, syscall.ENOENT) || !isKind(absent, ErrAbsent) {
			return absent
		}
		pause, late := replacePause, waited >= replaceWindow
		switch comes, err := f.mayAppear(ctx, name, late); {
		case err != nil:
			return err
		case !comes:
			return absent
		case late && waited >= f.cfg.ReadTimeout:
			return &kindError{ErrTimeout, nil}
		case late:
			pause *= 20
		}
		if err := f.clock.Sleep(ctx, pause); err != nil {
			return timeout(err)
		}
		waited += pause
	}
}

// wholeTries is how often a large file is read again if it is replaced all the time.
const wholeTries = 50

// readWhole reads a file through the mount. Parts of a large file may be from different
// versions. So it is read until two reads are equal and pmxcfs counted no change between
// them.
func (f *FS) readWhole(ctx context.Context, name string) ([]byte, error) {
	read := func(name string) func() ([]byte, error) {
		return func() ([]byte, error) { return f.mount.ReadFile(name) }
	}
	data, err := query(ctx, f.mount, read(name))
	for range wholeTries {
		if err != nil || len(data) < pieceSize {
			return data, err
		}
		counters, err1 := query(ctx, f.mount, read(versionFile))
		again, err2 := query(ctx, f.mount, read(name))
		later, err3 := query(ctx, f.mount, read(versionFile))
		if err = errors.Join(err1, err2, err3); err == nil && bytes.Equal(counters, later) && bytes.Equal(data, again) {
			return data, nil
		}
		data = again
	}
	return nil, &kindError{ErrGarbled, nil}
}

// mayAppear reports whether a missing file is perhaps just being replaced. If it is late for
// that, what a crash or a reader may have left behind does not count.
func (f *FS) mayAppear(ctx context.Context, name string, late bool) (bool, error) {
	dir, base := path.Dir(name), path.Base(name)
	names, err := query(ctx, f.mount, func() ([]string, error) { return f.mount.ReadDir(dir) })
	if isKind(err, ErrAbsent) {
		return false, nil
	}
	return slices.ContainsFunc(names, func(n string) bool {
		if strings.HasPrefix(n, base+tmpMark) {
			return !late || !f.abandoned(ctx, path.Join(dir, n))
		}
		return n == base || !late && strings.HasPrefix(n, hiddenPrefix)
	}), err
}

// abandoned reports whether a temporary file is known to be old. One that is gone has just
// been renamed.
func (f *FS) abandoned(ctx context.Context, name string) bool {
	info, err := f.Stat(ctx, name)
	age := f.clock.Now().Unix() - info.ModTime
	return err == nil && max(age, -age) > abandonedAfter
}

// Exists reports whether a file or directory exists. It does not use the kernel's cache, and waits
// for a replacement as [FS.Read] does.
func (f *FS) Exists(ctx context.Context, name string) (bool, error) {
	if err := checkName("find", name); err != nil {
		return false, err
	}
	_, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) { return f.cfg.IPC.ReadFile(ctx, name) })
	if errors.Is(err, errUnanswered) || isKind(err, ErrAbsent) { // the answer for a directory, too
		err = f.find(ctx, name)
	}
	if isKind(err, ErrAbsent) && !f.lookupCache.wasAbsent(name) && !f.guestIsElsewhere(ctx, name) {
		err = f.outlast(ctx, name, func() error { return f.find(ctx, name) })
	}
	f.lookupCache.note(name, err)
	if isKind(err, ErrAbsent) {
		return false, nil
	}
	return err == nil, failure("find", name, err)
}

// find looks up a name in the mount.
func (f *FS) find(ctx context.Context, name string) error {
	_, err := query(ctx, f.mount, func() (Info, error) { return f.mount.Fresh(name) })
	return err
}

// guestIsElsewhere reports whether a file is the configuration of a guest that was on another node
// within the last second. pmxcfs allows a guest only one, so this one was absent then. A listing would
// cost as much as the directory has guests, for each guest that is recovered to it.
func (f *FS) guestIsElsewhere(ctx context.Context, name string) bool {
	other := f.lookupCache.lastGuest()
	if !isGuestFile(name) || other == name || path.Base(other) != path.Base(name) {
		return false
	}
	_, err := f.Stat(ctx, other)
	return err == nil
}

// Stat returns the attributes of a file or directory, up to a second old.
func (f *FS) Stat(ctx context.Context, name string) (Info, error) {
	if err := checkName("look at", name); err != nil {
		return Info{}, err
	}
	info, err := query(ctx, f.mount, func() (Info, error) { return f.mount.Lstat(name) })
	return info, failure("look at", name, err)
}

// List returns the sorted names in a directory, without removed files that are still open.
func (f *FS) List(ctx context.Context, name string) ([]string, error) {
	if err := checkName("list", name); err != nil {
		return nil, err
	}
	names, err := query(ctx, f.mount, func() ([]string, error) { return f.mount.ReadDir(name) })
	if err != nil {
		return nil, failure("list", name, err)
	}
	names = slices.DeleteFunc(names, func(n string) bool { return strings.HasPrefix(n, hiddenPrefix) })
	slices.Sort(names)
	return names, nil
}
