package member

import (
	"context"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/settings"
	"pveha/internal/ha"
	"pveha/node/notify"
)

const (
	// monitorPeriod is the pause between two probes of the local member.
	monitorPeriod = 3 * time.Second
	// probeLimit is the timeout of a probe.
	probeLimit = 2 * time.Second
	// maxFailures is the number of consecutive failed probes after which the member is down. A restart or an
	// election fails only one.
	maxFailures = 2
)

// monitor publishes the condition of the local member, and sends the notifications about all members, until
// ctx ends. It runs beside the heartbeats, so it cannot delay them.
func monitor(ctx context.Context, s *settings.Settings, store *etcdstore.Store, attendant *etcdstore.Attendant, log func(ha.Entry)) {
	queue := notify.New(notify.Config{Program: []string{s.Place.Hook()}, Optional: true}, log)
	defer queue.Close()
	alerts := newAlerter(s.Node, queue.Send)
	var state hacfg.MemberState
	var disk hacfg.DiskState
	for failures := 0; ctx.Err() == nil; sleep(ctx, monitorPeriod) {
		if store.UsesPreferredMember() || probe(ctx, s) {
			failures = 0
			state = hacfg.MemberUp
		} else if quorate, _ := store.Quorate(ctx); quorate {
			failures++
		} else { // without quorum, a healthy member fails the probe too
			failures = 0
			continue
		}
		if failures >= maxFailures {
			state = hacfg.MemberDown
		}
		disk = diskState(s.Place, disk)
		attendant.ReportMember(state, disk)
		alerts.observe(store.StoreMembers())
	}
}

// probe makes a linearizable read, which succeeds only if the local member has a leader and has applied its log.
func probe(ctx context.Context, s *settings.Settings) bool {
	client, err := dial(s, s.ClientURL(), new(error))
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	_, err = client.Get(ctx, certKeys)
	return err == nil
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
