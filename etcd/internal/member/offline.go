package member

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/settings"
)

// Stored reads the contents of the cluster from a copy of the local database file. It bypasses the
// etcd member, because a member that has had no quorum since its start does not serve clients.
func Stored(ctx context.Context, s *settings.Settings) (c etcdstore.Contents, err error) {
	file := datadir.ToBackendFileName(s.Place.Database())
	data, err := os.ReadFile(file)
	if err != nil {
		return c, err
	}
	dir, err := os.MkdirTemp(s.Place.Database(), "copy")
	if err != nil {
		return c, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover copy is removed together with the database
	if err := os.WriteFile(filepath.Join(dir, "db"), data, 0o600); err != nil {
		return c, err
	}
	defer func() { // etcd panics on a corrupt file
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%s is damaged: %v", file, cause)
		}
	}()
	quiet := zap.New(zapcore.NewNopCore(), zap.WithFatalHook(zapcore.WriteThenPanic))
	disk := backend.NewDefaultBackend(quiet, filepath.Join(dir, "db"))
	defer disk.Close()
	keys := mvcc.NewStore(quiet, disk, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer keys.Close()
	all, err := keys.Range(ctx, []byte{0}, []byte{}, mvcc.RangeOptions{})
	if err != nil {
		return c, err
	}
	c = etcdstore.ContentsOf(all.KVs)
	if c.Cluster == "" {
		return c, fmt.Errorf("%s has no cluster", file)
	}
	return c, nil
}
