package observer

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node"
	"pveha/testbed/storm"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// observation is what the observer of one node has recorded in a simulated cluster, and what has really happened.
type observation struct {
	*Report
	measured *measure.Measurement
	// By the time of the simulation:
	began   time.Duration              // the measurement
	left    map[string][]time.Duration // when each node was seen to leave
	quorate time.Duration              // when the observer last began to see quorum

	origin time.Time // the observer's clock at the start of the simulation
}

// observe plays a history on one stack. The observer looks when its daemon would.
func observe(t *testing.T, h *scenario.Scenario, stack scenario.Stack, on string) *observation {
	seen := &observation{left: map[string][]time.Duration{}}
	var events []history.Event
	played := h.OnStack(stack)
	measured, err := storm.MeasureWith(&played, func(cfg node.Config, pause func(time.Duration) bool, now func() time.Duration) {
		if cfg.Node != on {
			return
		}
		master, err := pve.New(pve.Config{Config: cfg})
		if !assert.NoError(t, err) {
			return
		}
		o := newObserver(master, cfg.Boot, func(e history.Event) {
			if now() < h.Events[0].At { // the first boot of the cluster
				return
			}
			e.Time = history.At(cfg.Clock.Now())
			seen.origin = cfg.Clock.Now().Add(-now())
			e.By = history.SourceOf(on, history.Observer)
			events = append(events, e)
		})
		var last store.Members
		var lastStatus int64
		var due ha.Instant
		for running := true; running; running = pause(time.Second) {
			members, _ := master.Files.Members(t.Context()) // empty while pmxcfs is down
			versions, _ := master.Files.Versions(t.Context())
			seen.noteMembers(last, members, now())
			status := versions.Files[store.ManagerStatusFile]
			if members.Version != last.Version || status != lastStatus || master.Monotonic() >= due {
				next, _ := o.Look() // it fails without quorum
				due = master.Monotonic().Add(next)
			}
			last, lastStatus = members, status
		}
	})
	require.NoError(t, err)
	seen.measured = measured
	seen.began = h.Events[max(0, slices.IndexFunc(h.Events, func(e scenario.Event) bool { return e.Verb == "measure" }))].At
	seen.Report = NewReport(on, events, time.Time{})
	return seen
}

// took returns the seconds until a guest ran again, counted as in a recovery.
func (o *observation) took(guest ha.SID, r Recovery) float64 {
	from := o.quorate
	if !r.SinceQuorum {
		from = o.left[r.Node][0]
	}
	return (o.began + o.measured.Recovered[guest] - from).Seconds()
}

func (o *observation) noteMembers(last, members store.Members, now time.Duration) {
	quorate := func(m store.Members) bool { return m.Cluster != nil && m.Quorate() }
	if quorate(members) && !quorate(last) {
		o.quorate = now
	}
	for name, member := range members.Nodes {
		if !member.Online && last.Nodes[name].Online {
			o.left[name] = append(o.left[name], now)
		}
	}
}

// loadEvent reads a history from testdata, or else one of the comparison with the Perl stack.
func loadEvent(t *testing.T, name string) *scenario.Scenario {
	text, err := os.ReadFile(filepath.Join("testdata", name+".storm"))
	if os.IsNotExist(err) {
		text, err = os.ReadFile("../testbed/storm/availability/events/" + name + ".storm")
	}
	require.NoError(t, err)
	h, err := storm.Decode(strings.NewReader(string(text)))
	require.NoError(t, err)
	return h
}

// A forecast ends with the order to start, and a measurement when the guest runs, up to 5 s later. A lock that has to
// expire may also have been refreshed at another time of the 10 s round.
const forecastTolerance = 15

// The forecast from a run of the Perl stack is compared with what the guests experience under pve-ha-go daemons.
func TestForecastAgreesWithOurDaemons(t *testing.T) {
	for _, test := range []struct {
		event, observer string
		guest           ha.SID
		cutOff          bool // so the upper end of the forecast applies
	}{
		{event: "power-cut", observer: "node2", guest: "vm:103"},
		{event: "power-cut-without-promises", observer: "node2", guest: "vm:103"},
		{event: "power-cut-of-master", observer: "node2", guest: "vm:101"},
		{event: "power-off", observer: "node2", guest: "vm:103"},
		{event: "power-off-of-master", observer: "node2", guest: "vm:101"},
		{event: "slow-reboot", observer: "node2", guest: "vm:103"},
		{event: "slow-reboot", observer: "node3", guest: "vm:103"},
		{event: "reboot-beside-a-standby-node", observer: "node3", guest: "vm:103"},
		{event: "crash-and-boot-30", observer: "node2", guest: "vm:103"},
		{event: "crash-and-boot-30", observer: "node3", guest: "vm:103"},
		{event: "crash-and-boot-85", observer: "node2", guest: "vm:103"},
		{event: "master-crash-and-boot-85", observer: "node2", guest: "vm:101"},
		{event: "cut-90", observer: "node2", guest: "vm:103", cutOff: true},
		{event: "flapping-link", observer: "node2", guest: "vm:103", cutOff: true},
		{event: "death-during-reboot", observer: "node1", guest: "vm:102"},
		{event: "death-during-reboot", observer: "node1", guest: "vm:103"},
		{event: "stopped-daemons-reboot", observer: "node2", guest: "vm:102"},
		{event: "blackout", observer: "node2", guest: "vm:101"},
		{event: "blackout-one-lost", observer: "node2", guest: "vm:101"},
		{event: "blackout-one-lost", observer: "node2", guest: "vm:103"},
		{event: "cold-start-beside-a-dead-node", observer: "node1", guest: "vm:101"},
		{event: "blackout-staggered", observer: "node1", guest: "vm:101"},
		{event: "pair-power-cut", observer: "node1", guest: "vm:102"},
		{event: "pair-blackout", observer: "node1", guest: "vm:101"},
		{event: "pair-blackout-start-alone", observer: "node1", guest: "vm:101"},
		{event: "pair-blackout-start-alone", observer: "node1", guest: "vm:102"},
		{event: "pair-survivor-reboots", observer: "node1", guest: "vm:101"},
		{event: "pair-survivor-off-for-long", observer: "node1", guest: "vm:101"},
		{event: "pair-survivor-crashes", observer: "node1", guest: "vm:101"},
		{event: "pair-survivor-loses-qdevice", observer: "node1", guest: "vm:101"},
	} {
		t.Run(test.event+" "+test.observer+" "+string(test.guest), func(t *testing.T) {
			h := loadEvent(t, test.event)
			seen := observe(t, h, scenario.Perl, test.observer)
			require.Empty(t, seen.Interventions)
			about := slices.DeleteFunc(slices.Clone(seen.Recoveries), func(r Recovery) bool { return !slices.Contains(r.SIDs, test.guest) })
			require.Len(t, about, 1, seen.Text())
			recovery := about[0]
			forecast := recovery.Native
			if test.cutOff {
				forecast = recovery.NativeAtMost
			}
			native := observe(t, h, scenario.Native, test.observer)
			require.Empty(t, native.measured.Calls)
			require.Empty(t, native.Recoveries, "there is nothing to forecast under our master")
			t.Logf("forecast %d to %d s, ours took %.0f s; Perl was seen to take %d s, and took %.0f s",
				recovery.Native, recovery.NativeAtMost, native.took(test.guest, recovery), recovery.Perl, seen.took(test.guest, recovery))
			assert.InDelta(t, native.took(test.guest, recovery), float64(forecast), forecastTolerance)
			assert.InDelta(t, seen.took(test.guest, recovery), float64(recovery.Perl), forecastTolerance)
			ran := seen.origin.Add(seen.began + seen.measured.Recovered[test.guest])
			assert.WithinDuration(t, ran, recovery.Time, forecastTolerance*time.Second, "it is dated by what has happened")
		})
	}
}

func TestForecastNamesTheCallsForAnAdministrator(t *testing.T) {
	for event, cause := range map[string]history.InterventionCause{
		"pair-blackout-one-lost":       history.AbsentNodes,
		"pair-loser-boots-alone":       history.AbsentNodes,
		"pair-blackout-after-a-return": history.AbsentNodes,
		"expected-1-of-three":          history.AbsentNodes,
		"lost-while-disarmed":          history.Unprotected,
		"two-node-power-cut":           history.TwoQuorums,
	} {
		t.Run(event, func(t *testing.T) {
			h := loadEvent(t, event)
			var called []string
			for _, call := range observe(t, h, scenario.Native, "node1").measured.Calls {
				called = append(called, call.Node)
			}
			seen := observe(t, h, scenario.Perl, "node1")
			require.NotEmpty(t, seen.Interventions, seen.Text())
			for _, i := range seen.Interventions {
				require.Equal(t, cause, i.Cause)
				require.ElementsMatch(t, called, i.Confirm)
			}
			require.Contains(t, seen.Text(), "would have needed an administrator")
		})
	}
}

func TestForecastReportsWhereGoStackIsSlower(t *testing.T) {
	const heading = "could have been slower with pve-ha-go"
	require.Regexp(t, `(?s)`+heading+`\n- .*started again on node1.*\ss\s+later`, observe(t, loadEvent(t, "pair-survivor-off-for-long"), scenario.Perl, "node1").Text())
	require.NotContains(t, observe(t, loadEvent(t, "power-off"), scenario.Perl, "node1").Text(), heading)
}

func TestForecastNeedsOutage(t *testing.T) {
	for _, event := range []string{"cut-20", "upgrade", "corosync-restart", "pmxcfs-restart"} {
		for _, on := range []string{"node2", "node3"} {
			seen := observe(t, loadEvent(t, event), scenario.Perl, on)
			require.Empty(t, seen.Recoveries, event, on)
			require.Empty(t, seen.Interventions, event, on)
		}
	}
}
