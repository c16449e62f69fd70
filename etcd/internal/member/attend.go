package member

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/settings"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
)

// The list of members is read again when the membership changes, every rosterPeriod, and
// rosterRetry after a failure.
const (
	rosterPeriod = 5 * time.Minute
	rosterRetry  = 5 * time.Second
)

// Attend keeps the node online, and its list of members current, and reports on its member until ctx ends.
func Attend(ctx context.Context, s *settings.Settings, log func(ha.Entry)) error {
	cluster, err := s.Open()
	if err != nil {
		return err
	}
	defer cluster.Close()
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { manager.Answer(ctx, cluster) })
	attendant := cluster.Attendant(published(s), log)
	if s.Embedded() {
		beside.Go(func() { monitor(ctx, s, cluster, attendant, log) })
		beside.Go(func() { followRoster(ctx, s, cluster, log) })
	}
	attendant.Run(ctx)
	return nil
}

// published returns the values that a Proxmox VE node would publish about itself. The version is
// the Proxmox VE release that supports all features of these daemons.
func published(s *settings.Settings) map[string]string {
	values := map[string]string{"version-info": fmt.Sprintf(`{"version":%q}`, release.EqualManager)}
	if s.Embedded() {
		values[manager.HistoryURLKey] = s.PeerURL()
	}
	var machine syscall.Sysinfo_t
	if syscall.Sysinfo(&machine) == nil {
		values["static-info"] = fmt.Sprintf(`{"cpus":%d,"memory":%d}`, runtime.NumCPU(), machine.Totalram*uint64(machine.Unit))
	}
	return values
}

func followRoster(ctx context.Context, s *settings.Settings, cluster *etcdstore.Store, log func(ha.Entry)) {
	watcher := cluster.Watch(ctx, store.WatchConfig{})
	defer watcher.Close()
	due := time.NewTimer(0)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case events := <-watcher.Events():
			for _, e := range events {
				if e.Change == store.MembersChanged {
					due.Reset(0)
				}
			}
		case <-due.C:
			due.Reset(rosterRetry)
			roster, err := Ask(ctx, s, s.Endpoints())
			if err != nil {
				continue // the attendant logs that etcd is unreachable
			}
			_ = roster.Close() // the client has no pending writes
			if err := s.Remember(roster.Endpoints()); err != nil {
				log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("cannot store the list of members - %v", err)})
				continue
			}
			due.Reset(rosterPeriod)
		}
	}
}
