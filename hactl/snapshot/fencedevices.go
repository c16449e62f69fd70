package snapshot

import (
	"context"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/internal/store"
)

func (s *Snapshot) readFenceDevices(ctx context.Context, source Source) {
	devices, _ := hacfg.ParseFenceStrictly(Path(store.FenceFile), s.ReadFile(ctx, source, store.FenceFile)) // lint reports the error
	s.FenceDevices, _ = fencecheck.Read(ctx, notingReader{s, source}, devices, s.Online, s.Epoch())         // errors are in Unread
}

// notingReader reads with [Snapshot.ReadFile].
type notingReader struct {
	s      *Snapshot
	source Source
}

func (r notingReader) Read(ctx context.Context, name string) ([]byte, error) {
	return r.s.ReadFile(ctx, r.source, name), nil
}
