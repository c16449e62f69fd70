package safety

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// machine records the acts.
type machine struct {
	ha.Watchdog
	acts []string
}

func (m *machine) did(act string) error {
	m.acts = append(m.acts, act)
	return nil
}

func (m *machine) Start(ha.SID, bool) error           { return m.did("start") }
func (m *machine) Resume(ha.SID) error                { return m.did("resume") }
func (m *machine) Steal(ha.SID, string, string) error { return m.did("steal") }
func (m *machine) Reclaim(ha.SID, string) error       { return m.did("reclaim") }
func (m *machine) Close() error                       { return m.did("close") }

func requireViolation(t *testing.T, err error) {
	t.Helper()
	var violation *Violation
	require.ErrorAs(t, err, &violation)
}

func recovery() Recovery {
	return Recovery{SID: "vm:100", Entry: &ha.ServiceStatus{State: ha.Recovery, Node: "a", Guarded: true}, Owner: "a", To: "b"}
}

func TestActNeedsItsPermit(t *testing.T) {
	start := DelegatedStart("vm:100")
	take, err := PermitRecovery(recovery())
	require.NoError(t, err)
	closing, err := PermitMasterClose(true, false)
	require.NoError(t, err)

	m := &machine{}
	for _, refusal := range []error{
		StartPermit{}.Start(m, "vm:100", false),
		StartPermit{}.Start(m, "", false),
		StartPermit{}.Resume(m, "vm:100"),
		start.Start(m, "vm:101", false),
		start.Resume(m, "vm:101"),
		TakePermit{}.Steal(m, "vm:100", "a", "b"),
		TakePermit{}.Reclaim(m, "", "", ""),
		take.Steal(m, "vm:101", "a", "b"),
		take.Steal(m, "vm:100", "c", "b"),
		take.Reclaim(m, "vm:100", "a", "c"),
		ClosePermit{}.Close(m),
	} {
		requireViolation(t, refusal)
	}
	require.Empty(t, m.acts)

	require.NoError(t, errors.Join(start.Start(m, "vm:100", false), start.Resume(m, "vm:100"), take.Steal(m, "vm:100", "a", "b"), closing.Close(m)))
	require.Equal(t, []string{"start", "resume", "steal", "close"}, m.acts)
}

func TestViolationPanicsOnlyOnRequest(t *testing.T) {
	defer panics.Store(false)
	require.EqualError(t, StartPermit{}.Check("vm:100"),
		"safety check failed, refusing to start vm:100: there is no permit for it. This is a defect of pve-ha-go, please report it")
	PanicOnViolation()
	require.Panics(t, func() { _ = StartPermit{}.Check("vm:100") })
}

func TestRulesAssertTheirConditions(t *testing.T) {
	for name, spoil := range map[string]func(*Recovery){
		"the fencing has not completed": func(r *Recovery) { r.Entry.State = ha.Fence },
		"another node was fenced":       func(r *Recovery) { r.Owner = "c" },
		"the service is unprotected":    func(r *Recovery) { r.Entry.Guarded = false },
		"the node may have been back":   func(r *Recovery) { r.Revived = true },
	} {
		t.Run(name, func(t *testing.T) {
			r := recovery()
			spoil(&r)
			permit, err := PermitRecovery(r)
			requireViolation(t, err)
			require.Zero(t, permit)
		})
	}

	t.Run("a reclaim needs complete evidence", func(t *testing.T) {
		stray := GuestCopy{Here: "b", Owner: "a", State: ha.RunStateRunning}
		_, err := PermitReclaim("vm:100", stray, Evidence{})
		requireViolation(t, err)
		permit, err := PermitReclaim("vm:100", stray, Evidence{Complete: true})
		require.NoError(t, err)
		require.NoError(t, permit.Reclaim(&machine{}, "vm:100", "a", "b"))
	})

	t.Run("a resume needs the answer of the target", func(t *testing.T) {
		source := GuestCopy{Here: "a", Owner: "a", State: ha.RunStateHanded, Migration: ha.Migration{From: "a"}}
		_, err := PermitResume("vm:100", source, Evidence{})
		requireViolation(t, err)
	})

	t.Run("a master keeps its watchdog", func(t *testing.T) {
		_, err := PermitMasterClose(false, false)
		requireViolation(t, err)
		_, err = PermitMasterClose(false, true)
		require.NoError(t, err)
	})
}

// startCase is a start that may go ahead if all fields are zero.
type startCase struct {
	runs, migrated, exclusive                  bool
	closed, staleFiles, staleLists, unreadable bool
	others                                     []Listing
	want                                       StartRefusal
}

func (c startCase) WatchdogIsOpen() bool    { return !c.closed }
func (c startCase) RunsHere(ha.SID) bool    { return c.runs }
func (c startCase) FilesAreCurrent() bool   { return !c.staleFiles }
func (c startCase) ListsAreFresh() bool     { return !c.staleLists }
func (c startCase) IsExclusive(ha.SID) bool { return c.exclusive }

func (c startCase) Listings(ha.SID) ([]Listing, ha.Instant, error) {
	if c.unreadable {
		return nil, 0, errors.New("unreadable")
	}
	return c.others, 0, nil
}

func TestPermitStart(t *testing.T) {
	listed := []Listing{{Node: "b", Online: true}}
	for name, c := range map[string]startCase{
		"all is known":                   {},
		"stale files":                    {staleFiles: true, want: FilesMayBeStale},
		"stale lists":                    {staleLists: true, want: ListsMayBeStale},
		"unreadable lists":               {unreadable: true, want: ListsUnreadable},
		"listed by another node":         {others: listed, want: ListedElsewhere},
		"closed watchdog":                {closed: true, want: WatchdogClosed},
		"closed watchdog, and it runs":   {closed: true, runs: true, want: WatchdogClosed},
		"exclusive, with stale lists":    {exclusive: true, staleLists: true},
		"exclusive, with stale files":    {exclusive: true, staleFiles: true, want: FilesMayBeStale},
		"exclusive, but listed":          {exclusive: true, others: listed, want: ListedElsewhere},
		"it runs here":                   {runs: true, staleFiles: true, staleLists: true},
		"a migration has left it, stale": {runs: true, migrated: true, staleFiles: true, want: FilesMayBeStale},
		"a migration has left it":        {runs: true, migrated: true, staleLists: true},
	} {
		t.Run(name, func(t *testing.T) {
			decision := PermitStart("vm:100", c.migrated, c)
			require.Equal(t, c.want, decision.Refusal)
			require.Equal(t, c.want == MayStart, decision.Permit.Check("vm:100") == nil)
			require.Equal(t, c.want == WatchdogClosed, decision.Err != nil)
		})
	}
}

// closeCase is an LRM that may close its watchdog over a frozen guest if all fields are zero.
type closeCase struct {
	noGuest, inherited, unread, started, stray, unreplicated, held bool
	want                                                           CloseRefusal
}

func (c closeCase) HasStray([]ha.SID) bool { return c.stray }
func (c closeCase) IsReplicated() bool     { return !c.unreplicated }
func (c closeCase) IsHeld() bool           { return c.held }

func (c closeCase) Guests() (guests []ha.SID, known bool) {
	if !c.noGuest {
		guests = []ha.SID{"vm:100"}
	}
	return guests, !c.inherited
}

func (c closeCase) Status() *ha.ManagerStatus {
	if c.unread {
		return nil
	}
	entry := &ha.ServiceStatus{State: ha.Freeze, Node: "a"}
	if c.started {
		entry.State = ha.Started
	}
	return &ha.ManagerStatus{MasterNode: "b", ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": entry}}
}

func TestPermitLRMClose(t *testing.T) {
	for name, c := range map[string]closeCase{
		"frozen and replicated":        {},
		"no guest, and nothing known":  {noGuest: true, unread: true, unreplicated: true},
		"watchdog of a predecessor":    {noGuest: true, inherited: true, want: GuestsUnknown},
		"unreadable status":            {unread: true, want: StatusUnknown},
		"started service":              {started: true, want: MasterRelies},
		"stray":                        {stray: true, want: StrayMayRun},
		"freeze in one replica":        {unreplicated: true, want: NotReplicated},
		"lone node":                    {held: true, want: PeerRelies},
		"lone node without any guests": {noGuest: true, held: true, want: PeerRelies},
	} {
		t.Run(name, func(t *testing.T) {
			permit, refusal := PermitLRMClose("a", c)
			require.Equal(t, c.want, refusal)
			require.Equal(t, c.want == MayClose, permit.Check() == nil)
		})
	}
}
