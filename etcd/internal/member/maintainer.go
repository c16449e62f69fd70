package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/internal/ha"
)

const (
	maintenancePeriod = time.Second
	// probeTimeout is the timeout for probing another member. Startup is delayed by this long while a
	// member is down.
	probeTimeout = time.Second
	// probePeriod is the longest interval between checks for a successor cluster. The first checks come
	// sooner, because the network may come up late.
	probePeriod = 30 * time.Second
)

// The reasons for which a member is barred.
const (
	replaced = "this cluster was replaced by 'restore' or 'recover'"
	damaged  = "the database of this member differs from that of the others: check its disk and memory, move its services away"
	rejoin   = ": run 'pve-ha-etcd leave' here, and join again"
)

// Barred returns why this node's etcd member must not run and how to fix that, or "" if it may run.
func Barred(s *settings.Settings) string {
	why, _ := os.ReadFile(s.Place.Barred()) // without the file, the member is not barred
	return strings.TrimSpace(string(why))
}

// Replaced reports whether the node has found that its cluster was replaced by a restored one.
func Replaced(s *settings.Settings) bool { return strings.HasPrefix(Barred(s), replaced) }

func probeEndpoints(ctx context.Context, s *settings.Settings, endpoints []string) map[string]trust.ProbeResult {
	authority, _ := trust.LoadAuthority(s.Place) // probing does not need the authority's private key
	return authority.Probe(ctx, s, endpoints, probeTimeout)
}

func barIfReplaced(ctx context.Context, s *settings.Settings) error {
	for endpoint, probeResult := range probeEndpoints(ctx, s, s.Endpoints()) {
		if probeResult == trust.Successor {
			return settings.Write(s.Place.Barred(), fmt.Appendf(nil, "%s, and goes on at %s%s\n", replaced, endpoint, rejoin))
		}
	}
	return nil
}

// maintainer performs the periodic maintenance of a running member.
type maintainer struct {
	s      *settings.Settings
	server *etcdserver.EtcdServer
	log    func(ha.Entry)
}

// run returns an error when the member must stop, and nil when ctx ends.
func (c *maintainer) run(ctx context.Context) error {
	tick := time.NewTicker(maintenancePeriod / 4) // tick faster until the certificate is recorded
	defer tick.Stop()
	for recorded, pause, due := false, maintenancePeriod, time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		step, cancel := context.WithTimeout(ctx, 2*probeTimeout)
		err := c.handleAlarms(step)
		if err == nil && time.Now().After(due) {
			pause, due = min(2*pause, probePeriod), time.Now().Add(pause)
			err = barIfReplaced(step, c.s)
		}
		if why := Barred(c.s); err == nil && why != "" {
			err = errors.New(why)
		}
		// The certificate is not recorded during an unfinished join, which may still be rolled back
		// and repeated.
		if err == nil && !recorded && !c.s.Place.Unfinished() && record(step, c.s, c.server) == nil {
			recorded = true
			tick.Reset(maintenancePeriod)
		}
		_ = limitInvitations(step, c.server) // a failure is retried at the next tick
		cancel()
		if err != nil {
			return err
		}
	}
}

// handleAlarms lets the cluster continue without a corrupt member. While the corruption alarm is raised,
// etcd refuses every write, which would reset every node. If no majority agrees on the data, the alarm
// names no member and is left in place.
func (c *maintainer) handleAlarms(ctx context.Context) error {
	for _, alarm := range c.server.Alarms() {
		id := types.ID(alarm.MemberID)
		if alarm.Alarm != etcdserverpb.AlarmType_CORRUPT || id == 0 {
			continue
		}
		if id == c.server.MemberID() {
			return settings.Write(c.s.Place.Barred(), []byte(damaged+rejoin+"\n"))
		}
		name, runs := id.String(), false
		if m := c.server.Cluster().Member(id); m != nil {
			for _, probeResult := range probeEndpoints(ctx, c.s, m.ClientURLs) {
				runs = runs || probeResult == trust.SameCluster
			}
			name = m.Name
		}
		if runs {
			continue
		}
		request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_DEACTIVATE, MemberID: alarm.MemberID, Alarm: alarm.Alarm}
		if _, err := c.server.Alarm(ctx, request); err == nil { // a failure is retried at the next tick
			c.log(ha.Entry{Level: ha.LevelErr, Text: fmt.Sprintf("the database of the member on '%s' is corrupt: the cluster continues without its vote", name)})
		}
	}
	return nil
}
