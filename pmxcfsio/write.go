package pmxcfsio

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"pveha/internal/errno"
)

// tmpNames gives each call of this process its own names for temporary files.
type tmpNames struct {
	mu   sync.Mutex
	busy map[string]bool
}

// tmpMark separates the name of a file from the ID of the process that replaces it.
const tmpMark = ".tmp."

// take returns a free name in the directory of the file. The Perl stack uses FILE.tmp.PID.
func (t *tmpNames) take(name string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy == nil {
		t.busy = map[string]bool{}
	}
	first := name + tmpMark + strconv.Itoa(os.Getpid())
	tmp := first
	for i := 1; t.busy[tmp]; i++ {
		tmp = first + "." + strconv.Itoa(i)
	}
	t.busy[tmp] = true
	return tmp
}

func (t *tmpNames) giveBack(tmp string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.busy, tmp)
}

// stage is a step of writing a file. Each has its own error text.
type stage string

const (
	stageOpen   stage = "open"
	stageDelete stage = "delete"
	stageWrite  stage = "write"
	stageClose  stage = "close"
	stageRename stage = "rename"
)

type stageError struct {
	stage stage
	err   error
}

func (e *stageError) Error() string { return string(e.stage) + ": " + e.err.Error() }
func (e *stageError) Unwrap() error { return e.err }

// Write makes or replaces a file atomically: it writes the temporary file NAME.tmp.PID and
// renames it. After an error the file has its old content, but after [ErrTimeout] and
// [ErrBusy] it may have the new one. The texts of errors are those of the Perl stack.
func (f *FS) Write(ctx context.Context, name string, data []byte) error {
	if err := checkName("write", name); err != nil {
		return err
	}
	defer f.lookupCache.forget(name)
	tmp := f.tmp.take(name)
	if len(data) > MaxFileSize {
		f.tmp.giveBack(tmp)
		return f.writeFailure(ctx, name, tmp, &stageError{stageWrite, syscall.EFBIG})
	}
	var ended atomic.Bool
	begin := f.clock.Boot()
	tooLate := func() bool { return ended.Load() || f.clock.Boot()-begin >= f.cfg.WriteTimeout }
	err := f.mount.do(ctx, func() error {
		return f.mount.replace(name, tmp, data, f.clock.Now().Unix(), tooLate)
	}, func(error) { f.tmp.giveBack(tmp) })
	late := stillRuns(err)
	ended.Store(late)
	if !late {
		f.tmp.giveBack(tmp)
	}
	if err == nil {
		return nil
	}
	return f.writeFailure(ctx, name, tmp, err)
}

// replace writes the temporary file and renames it. If the caller has given up, or the
// process was stopped for longer than the limit, it keeps the old file: the new content is
// stale.
func (b *bounded) replace(name, tmp string, data []byte, now int64, tooLate func() bool) error {
	return b.whileMounted(func() error {
		tmp, err := b.createTmp(tmp, data, now, tooLate)
		if err != nil {
			return err
		}
		if tooLate() {
			_ = b.Unlink(tmp) // no caller waits for its error
			return ErrTimeout
		}
		if err := b.Rename(tmp, name); err != nil {
			_ = b.Unlink(tmp) // the error of the rename is the cause
			return &stageError{stageRename, err}
		}
		return nil
	})
}

// A temporary file that is older than leftoverAge, in seconds, is left over from an interrupted write.
const leftoverAge = 600

// createTmp makes the temporary file and returns its name. If one exists, it is left over,
// or belongs to a process with the same ID on another node. So only an old one is removed.
// Each loss of quorum can leave another one, so only the time limits the search for a free name.
func (b *bounded) createTmp(tmp string, data []byte, now int64, tooLate func() bool) (string, error) {
	name, err := tmp, error(nil)
	for i := 0; ; i++ {
		if i > 0 {
			name = tmp + "-" + strconv.Itoa(i)
		}
		err = b.Create(name, data)
		if !errors.Is(err, syscall.EEXIST) {
			break
		}
		if info, unknown := b.Lstat(name); unknown == nil && info.ModTime+leftoverAge < now {
			if err := b.Unlink(name); err != nil {
				return name, &stageError{stageDelete, err}
			}
			if err = b.Create(name, data); !errors.Is(err, syscall.EEXIST) {
				break
			}
		}
		if tooLate() {
			return name, ErrTimeout
		}
	}
	var s *stageError
	switch {
	case err == nil:
		return name, nil
	case errors.As(err, &s): // the file was made, but not written completely
		_ = b.Unlink(name) // the error of the write is the cause
		return name, err
	}
	return name, &stageError{stageOpen, err}
}

// writeFailure gives an error of Write the text of the Perl stack.
func (f *FS) writeFailure(ctx context.Context, name, tmp string, err error) error {
	wrapped := f.refusal(ctx, "write", name, err)
	var e *Error
	if !errors.As(wrapped, &e) {
		return wrapped
	}
	var s *stageError
	if !errors.As(err, &s) {
		var errno syscall.Errno
		if !errors.As(err, &errno) {
			return wrapped
		}
		s = &stageError{stageOpen, errno} // pmxcfs is not mounted, so no open would succeed
	}
	target, tmp, reason := path.Join(f.cfg.Root, name), path.Join(f.cfg.Root, tmp), errno.Text(s.err)
	switch s.stage {
	case stageOpen:
		e.text = fmt.Sprintf("unable to open file '%s' - %s", tmp, reason)
	case stageDelete:
		e.text = "unable to delete old temp file: " + reason
	case stageWrite:
		e.text = fmt.Sprintf("unable to write '%s' - %s", tmp, reason)
	case stageClose:
		e.text = fmt.Sprintf("closing file '%s' failed - %s", tmp, reason)
	case stageRename:
		e.text = fmt.Sprintf("close (rename) atomic file '%s' failed: %s", target, reason)
	}
	return e
}

// change makes a call that changes something.
func (f *FS) change(ctx context.Context, op, name string, call func() error) error {
	if err := checkName(op, name); err != nil {
		return err
	}
	err := f.mount.do(ctx, func() error { return f.mount.whileMounted(call) }, nil)
	return f.refusal(ctx, op, name, err)
}

// Remove removes a file, and the temporary files that interrupted writes of it have left. For a minute, readers
// would take one of those for a sign that the file is being replaced. A write that is still under way fails.
func (f *FS) Remove(ctx context.Context, name string) error {
	return f.change(ctx, "remove", name, func() error {
		if err := f.mount.Unlink(name); err != nil {
			return err
		}
		f.mount.removeTemporaryFiles(name)
		return nil
	})
}

// removeTemporaryFiles ignores errors, because a file that stays only delays readers until it is old.
func (b *bounded) removeTemporaryFiles(name string) {
	dir := path.Dir(name)
	siblings, _ := b.ReadDir(dir)
	for _, sibling := range siblings {
		if strings.HasPrefix(sibling, path.Base(name)+tmpMark) {
			_ = b.Unlink(path.Join(dir, sibling))
		}
	}
}

// Rename moves a file, and replaces one with the new name. It returns [ErrExists] for the
// configuration of a guest whose ID is used on another node.
func (f *FS) Rename(ctx context.Context, from, to string) error {
	if err := checkName("rename", to); err != nil {
		return err
	}
	defer f.lookupCache.forget(to)
	return f.change(ctx, "rename", from, func() error { return f.mount.Rename(from, to) })
}

// Mkdir makes a directory.
func (f *FS) Mkdir(ctx context.Context, name string) error {
	return f.change(ctx, "make", name, func() error { return f.mount.Mkdir(name) })
}
