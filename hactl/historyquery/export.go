package historyquery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pveha/internal/errno"
	"pveha/internal/history"
	"pveha/internal/inert"
	"pveha/node/recorder"
)

func (m *Machine) export(ctx context.Context, r Request) error {
	filter := r.filter(0, 0)
	filter.NoReplay = r.Brief
	g := gatherer{Machine: m, local: r.Local, timeout: r.Timeout}
	events, unasked, err := g.gather(ctx, filter)
	if err != nil {
		return err
	}
	p := newPrinter(r, m.Clock.Now())
	p.unasked(unasked)
	if r.Export == "-" {
		return recorder.Export(r.Out, events)
	}
	if len(events) == 0 {
		return fmt.Errorf("nothing is recorded, so %s was not written", inert.Line(r.Export))
	}
	_, absent := os.Stat(r.Export)
	if err := save(r.Export, events); err != nil {
		return fmt.Errorf("cannot write %s: %s", inert.Line(r.Export), errno.Text(err))
	}
	done := "wrote"
	if absent == nil {
		done = "replaced"
	}
	p.note(fmt.Sprintf("%s %s: %d events", done, r.Export, len(events)))
	return nil
}

// save replaces a file only when the new one is complete.
func save(path string, events []history.Event) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe or a device
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(recorder.Export(file, events), file.Close())
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".history-*")
	if err != nil {
		return err
	}
	if err = errors.Join(recorder.Export(file, events), file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name()) // the original error is the one to report
	}
	return err
}
