package storage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// A fault that stayed published would get a guest with move-after killed.
func TestFailedMonitorWithdrawsItsFaults(t *testing.T) {
	failed := make(chan supervise.Failure)
	defer supervise.Start(supervise.Config{Failed: func(f supervise.Failure) { failed <- f }, Changed: func() {}})()
	m := NewMonitor(MonitorConfig{}) // it panics without its files
	m.current.Store(&ha.Conditions{Disks: map[ha.SID]ha.Disk{"vm:100": {Storage: "nas", Fault: "it hangs"}}})
	require.NotEmpty(t, m.Conditions().Disks)
	m.Run(t.Context())
	require.Equal(t, supervise.Storage, (<-failed).Part)
	require.Zero(t, m.Conditions())
}
