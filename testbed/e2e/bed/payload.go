package bed

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// payload is the process in a guest. It holds the lock of its file in the ledger, so
// that a guest that runs twice detects it, and writes a line every second.
type payload struct {
	guest  guestName
	ledger *Ledger

	release func()        // nil while it is not running
	stop    chan struct{} // stops the lines
	beats   sync.WaitGroup
}

// run starts the payload, and records the given event.
func (p *payload) run(note string) error {
	release, err := p.ledger.hold(p.guest.String())
	if err != nil {
		return err
	}
	p.release, p.stop = release, make(chan struct{})
	if err := p.ledger.note(note, p.guest.String()); err != nil {
		return err
	}
	file, err := os.OpenFile(p.ledger.beatFile(p.guest.String()), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	p.beats.Go(func() {
		defer file.Close()
		second := time.NewTicker(time.Second)
		defer second.Stop()
		for {
			select {
			case <-p.stop:
				return
			case now := <-second.C:
				_, _ = fmt.Fprintln(file, now.UnixMilli()) // if it fails, a line is missing
			}
		}
	})
	return nil
}

// pause stops everything in the guest. It can continue on another node.
func (p *payload) pause() {
	if p.release == nil {
		return
	}
	close(p.stop)
	p.beats.Wait()
	p.release()
	p.release = nil
}

// end ends the guest and returns the exit code of its process. It removes its pid file
// unless that is "".
func (p *payload) end(pidFile string) int {
	if p.release != nil {
		if err := p.ledger.note(noteStopped, p.guest.String()); err != nil {
			return complain("%s: %v", p.guest, err)
		}
	}
	p.pause()
	if pidFile != "" {
		_ = os.Remove(pidFile) // the clean-up may have removed it
	}
	return 0
}

// hold takes the lock of the guest. If the lock is already held, the guest runs twice,
// which must never happen: the guest records this and continues.
func (l *Ledger) hold(guest string) (release func(), err error) {
	release, taken, err := take(l.lockFile(guest))
	if err == nil && !taken {
		err = l.note(noteTwice, guest)
	}
	return release, err
}

// take locks a file, unless another has. It is a lock of the open file description, which
// isHeld can see without taking it.
func take(name string) (release func(), taken bool, err error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, false, err
	}
	release = func() { _ = f.Close() }
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	if errors.Is(err, unix.EWOULDBLOCK) {
		return release, false, nil
	}
	return release, err == nil, err
}

func isHeld(name string) (bool, error) {
	f, err := os.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &lock)
	return err == nil && lock.Type != unix.F_UNLCK, err
}

// writeDisks makes the disks of a guest newer than every copy of its memory, and returns
// their age. A VM calls it whenever it begins to execute the guest.
func (l *Ledger) writeDisks(guest string) (age int64, err error) {
	f, err := os.OpenFile(l.diskFile(guest), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if _, err := f.WriteString("."); err != nil {
		return 0, err
	}
	return f.Seek(0, io.SeekCurrent)
}

// checkMemory records it if a guest continues with a memory that is older than its disks.
// That destroys its file systems just as running twice does.
func (l *Ledger) checkMemory(guest string, age int64) error {
	disks, err := os.Stat(l.diskFile(guest))
	if err != nil || disks.Size() == age {
		return err
	}
	return l.note(noteStale, guest)
}
