package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/replay"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// One night with every kind of policy, and a shutdown of the cluster at its end. Each is seen by the audit, and
// every round of the master replays.
func TestNightWithPolicies(t *testing.T) {
	h := uneventful(40 * time.Minute)
	const text = "order: db\n\tall\n\tafter vm:103\n\nhealth: alive\n\tall\n\tmax-restarts 2\n\nretry: again\n\tall\n\tpause 20\n"
	h.Files = append(h.Files, scenario.File{Name: store.PoliciesFile, Text: text})
	at := func(minute int, verb string, args ...string) {
		h.Events = append(h.Events, scenario.Event{At: time.Duration(minute) * time.Minute, Verb: verb, Args: args})
	}
	for _, minute := range []int{4, 7, 10} {
		at(minute, "ail", "vm:100", string(cluster.Panicked))
	}
	at(11, "starts-fail", "vm:101", "150")
	at(19, "must-run", "vm:101")
	at(20, "cluster-shutdown", "180", faults.AtBoot)
	at(23, "safe")
	at(24, "leave", "node4", cluster.PowerLoss)
	for _, node := range h.NodeNames()[:3] {
		at(25, "off", node, "60")
	}
	at(39, "back")
	r, err := Record(h)
	require.NoError(t, err)
	require.Nil(t, r.Violation)
	require.Positive(t, r.Policies.Waits)
	require.Positive(t, r.Policies.Retries)
	require.Equal(t, invariants.PolicyCounts{Waits: r.Policies.Waits, Restarts: 2, Retries: r.Policies.Retries, Shutdowns: 1, Blackouts: 1}, r.Policies)
	for _, round := range replay.Play(r.Events) {
		require.NoError(t, round.Skipped)
		require.Empty(t, round.Differences, "at %v", round.Time.Time().Sub(cluster.Epoch))
	}
}

func TestPoliciesLeaveTheFaultsOfASeedAsTheyAre(t *testing.T) {
	plain, with := faults.Profile{Mode: faults.Mixed}.Random(3), faults.Profile{Mode: faults.Mixed, Policies: true}.Random(3)
	require.Subset(t, with.Events, plain.Events)
	require.Greater(t, len(with.Events), len(plain.Events))
}

func TestPartialFailuresEvacuateGuestsAndReplay(t *testing.T) {
	r, err := Record(faults.Profile{Mode: faults.AllNative, Benign: true, QDevice: true, Partial: true}.Random(1))
	require.NoError(t, err)
	require.Nil(t, r.Violation)
	require.Positive(t, r.Evacuations)
	for _, round := range replay.Play(r.Events) {
		require.Empty(t, round.Differences, "at %v", round.Time.Time().Sub(cluster.Epoch))
	}
}
