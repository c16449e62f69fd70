package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestDefectiveMasterStepsDownAndReturnsIfNobodyFollows(t *testing.T) {
	c := newCrowded(t)
	c.rounds(t, 3)
	require.True(t, c.crm.StepDown())
	require.Nil(t, c.watchdog)
	require.Equal(t, 1, linesWith(c.taken(), "release manager lock"))
	c.rounds(t, 1)
	require.Zero(t, linesWith(c.taken(), "manager lock"))
	require.False(t, c.crm.StepDown())
	c.rounds(t, 2)
	require.Equal(t, ha.CRMMaster, c.crm.State())
}

func TestCRMInACrashLoopDoesNotKeepTheLock(t *testing.T) {
	c := newCrowded(t)
	c.rounds(t, 3)
	c.crm.endTerm()
	c.taken()
	for range 5 {
		c.crm = New(c.fake, c.crm.cfg)
		c.crm.DeclineSuccession()
		c.rounds(t, 1)
		require.Zero(t, linesWith(c.taken(), "manager lock"), "a short life does not refresh it")
	}
	c.rounds(t, 1)
	require.Equal(t, 1, linesWith(c.taken(), "release manager lock"))
	require.Nil(t, c.watchdog)
	c.rounds(t, 3)
	require.Equal(t, ha.CRMMaster, c.crm.State())
}

func TestCRMThatNeverWritesItsStatusLetsTheLockExpire(t *testing.T) {
	c := newCrowded(t)
	c.rounds(t, 3)
	c.crm.endTerm()
	c.now += abandonedStatusAge
	c.taken()
	c.crm = New(c.fake, c.crm.cfg)
	c.crm.DeclineSuccession()
	c.rounds(t, ha.LockLifetime/masterRoundTime)
	require.Zero(t, linesWith(c.taken(), "manager lock"))
	c.rounds(t, 4)
	require.Equal(t, ha.CRMMaster, c.crm.State(), "no other CRM has taken it")
}
