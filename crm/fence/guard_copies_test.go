package fence

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// loneMember is the store of node a, whose peer b is offline.
type loneMember struct {
	state    fencestate.State
	version  MembersVersion
	disk     []byte
	notified []fencestate.Suspension
}

func (m *loneMember) FenceState() (fencestate.State, error)      { return m.state, nil }
func (m *loneMember) MembersVersion() (MembersVersion, error)    { return m.version, nil }
func (*loneMember) ReadLRMStatus(string) (*ha.LRMStatus, error)  { return &ha.LRMStatus{}, nil }
func (*loneMember) BootID() string                               { return "boot" }
func (m *loneMember) LoadPowerOffs() ([]byte, error)             { return m.disk, nil }
func (m *loneMember) SavePowerOffs(text []byte, _ time.Duration) { m.disk = text }

func (*loneMember) CurrentMembers() (Members, error) {
	return Members{"a": {Online: true}, "b": {}}, nil
}

func (m *loneMember) ChangeFenceState(change func(*fencestate.State)) error {
	change(&m.state)
	return nil
}

// startCRM returns the guard of a new process after its first round.
func (m *loneMember) startCRM() *Guard {
	g := NewGuard(&world{}, m, func(s fencestate.Suspension) { m.notified = append(m.notified, s) })
	g.Configure(Config{Mode: hacfg.FencingHardware, FenceOptions: hacfg.DefaultFenceOptions()})
	members, _ := m.CurrentMembers()
	g.Observe(members)
	g.Settle(Master)
	return g
}

// bootWithOlderFiles restarts pmxcfs, and replaces the state by that of a replica without the record.
func (m *loneMember) bootWithOlderFiles() {
	m.version.Start++
	m.state = fencestate.State{}
}

func TestLocalCopyOfAPowerOff(t *testing.T) {
	device := hacfg.FenceLevel{Device: "bmc"}
	order := func(t *testing.T) (*loneMember, *Guard) {
		t.Helper()
		m := &loneMember{version: MembersVersion{Start: 1700000004, Changes: 12}}
		g := m.startCRM()
		require.NoError(t, g.beginPowerOff(device, "b"))
		g.Settle(Master)
		return m, g
	}

	t.Run("node that has hit itself suspends the device once", func(t *testing.T) {
		m, _ := order(t)
		for range 2 {
			m.bootWithOlderFiles()
			m.startCRM()
			require.Len(t, m.notified, 1)
		}
	})

	t.Run("verified power-off leaves no copy", func(t *testing.T) {
		m, g := order(t)
		g.endPowerOff("b")
		require.NoError(t, g.verifyOff(device, "b", true))
		g.Settle(Master)
		m.bootWithOlderFiles()
		m.startCRM()
		require.Empty(t, m.notified)
	})

	t.Run("restart of the CRM alone suspends nothing", func(t *testing.T) {
		m, _ := order(t)
		require.True(t, m.startCRM().Watching())
		require.Empty(t, m.notified)
	})

	t.Run("damaged copy suspends nothing", func(t *testing.T) {
		m := &loneMember{disk: []byte("[{")}
		require.False(t, m.startCRM().Watching())
		require.Empty(t, m.notified)
	})
}

func TestReleasedCopyOfAPowerOffSuspendsTheDevice(t *testing.T) {
	released.Files(t, "power-offs.json", func(t *testing.T, stored []byte) {
		t.Helper()
		m := &loneMember{disk: stored}
		m.startCRM()
		require.Len(t, m.state.Suspensions, 1)
		require.Equal(t, "bmc", m.state.Suspensions[0].Device)
	})
}
