package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"pveha/internal/ownfile"
)

// The file system of the records may be full. Guests must still be stopped and migrated then, and no result may be
// lost. The daemon and the child therefore share a spare record in memory. It does not survive a restart of the
// daemon: the next one finds only the lock of the guest, and checks the guest again.

const (
	// spareDescriptor is the descriptor with which a child gets the spare record.
	spareDescriptor = lockDescriptor + 1
	// spareVariable is set in a child's environment if it has a spare record. Daemons of earlier releases provide
	// none.
	spareVariable = "PVE_HA_SPARE_RECORD"
)

// isFull reports whether an error means that a file system is out of space.
func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// newSpare returns a file in memory with a record.
func newSpare(r record) (*os.File, error) {
	fd, err := unix.MemfdCreate("order", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("spare record: %w", err)
	}
	f := os.NewFile(uintptr(fd), "spare record")
	if err := r.writeSpare(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// inheritSpare returns the spare record of a child, or nil. Programs that it starts do not inherit it.
func inheritSpare() *os.File {
	if os.Getenv(spareVariable) == "" {
		return nil
	}
	_ = os.Unsetenv(spareVariable) // the name is valid
	unix.CloseOnExec(spareDescriptor)
	return os.NewFile(spareDescriptor, "spare record")
}

// writeSpare replaces a spare record. The write is not atomic, so the record must not be read while its writer is
// at work.
func (r record) writeSpare(f *os.File) error {
	data, err := json.Marshal(r)
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err != nil {
		return err
	}
	return f.Truncate(int64(len(data)))
}

func readSpare(f *os.File) (record, error) {
	data, err := io.ReadAll(io.NewSectionReader(f, 0, ownfile.MaxSize))
	if err != nil {
		return record{}, err
	}
	return parseRecord(f.Name(), data)
}
