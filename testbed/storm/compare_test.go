package storm

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

// Only pve-ha-go daemons have a short watchdog timeout, so with it a hanging LRM harms the mixed cluster alone.
func TestComparisonFailsIfOnlyTheMixedClusterIsHarmed(t *testing.T) {
	const view = `seed 1
node node1 native native
node node2 perl perl
node node3 perl perl
corosync token=1000 token_coefficient=0
benign
guest vm:100 node1 started
at 250 freeze node1/lrm 35
end 300
`
	compareWith := func(settings string) *invariants.Violation {
		h, err := Decode(strings.NewReader(view + settings))
		require.NoError(t, err)
		violation, err := compare(h, invariants.Violation{Invariant: invariants.NoReset, At: 250 * time.Second})
		require.NoError(t, err)
		return violation
	}
	require.Nil(t, compareWith(""))
	violation := compareWith("watchdog node1 grace 0 s, client 15 s, device 5 s\n")
	require.NotNil(t, violation)
	require.Equal(t, invariants.NoWorse, violation.Invariant)
	require.Contains(t, violation.Text, "with 8 of 8 seeds, and all-Perl with 0")
}

func TestFaultIsInherentOnlyIfItsCausesHarmAnAllPerlCluster(t *testing.T) {
	file, err := os.Open("testdata/perl-relocation-hangs-before-a-disarm.storm")
	require.NoError(t, err)
	defer file.Close()
	h, err := Decode(file)
	require.NoError(t, err)
	r, err := Run(h)
	require.NoError(t, err)
	require.NotEmpty(t, r.PerlFaults)
	fault := r.PerlFaults[0]

	violation, err := compare(h, fault)
	require.NoError(t, err)
	require.NotNil(t, violation, "the replay of the whole scenario misses the fault on the Perl stack")

	inherent, err := isInherentInPerl(h, fault)
	require.NoError(t, err)
	require.True(t, inherent)

	// The all-Perl cluster must break the same invariant. Another one from the same group of harms is not enough.
	h.Events = withoutUnrelatedEvents(h, fault, reductionBudget).Events
	inherent, err = isInherentInPerl(h, invariants.Violation{Invariant: invariants.NoLateWrite, At: fault.At})
	require.NoError(t, err)
	require.False(t, inherent)
}
