package storm

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
)

// root is the directory of the repository.
const root = "../.."

// mutation removes a safety rule from the daemons, and names the check that must notice that. It has either
// a test, or invariants together with a saved scenario or a profile.
type mutation struct {
	name string
	rule string
	edit edit // removes the rule
	// assertion removes the assertion of package safety that would otherwise refuse the act, if there is one.
	assertion edit
	// breaks has the invariants that must each be violated without the rule. The run continues after a
	// violation, so that one invariant does not hide another.
	breaks []string
	// profile and seed are of a random scenario that violates them.
	profile faults.Profile
	seed    uint64
	// scenario is a saved one that violates them, for a rule that chance hardly ever reaches.
	scenario string
	// test is the package and the name of a test that must fail, for a rule that no scenario reaches.
	test string
}

func (m mutation) scenarioFile() string { return filepath.Join("testdata", m.scenario+".storm") }

func (m mutation) edits() []edit {
	if m.assertion.file == "" {
		return []edit{m.edit}
	}
	return []edit{m.edit, m.assertion}
}

func allMutations() []mutation {
	return slices.Concat(
		mutations, protectionMutations, corosyncMutations, fencingMutations, replicaMutations, shortcutMutations, absentMutations,
		migrationMutations, lrmMutations, successionMutations, isolationMutations, reasonMutations, evacuationMutations,
		commandMutations, policyMutations, rebootMutations, reassignMutations, obstacleMutations, continuationMutations,
		evidenceMutations,
	)
}

// edit replaces a text that occurs exactly once in a file.
type edit struct{ file, old, new string }

// apply returns the content of the file after the edit.
func (e edit) apply(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, e.file))
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(data), e.old), "%s must have this once:\n%s", e.file, e.old)
	return strings.Replace(string(data), e.old, e.new, 1)
}

// If a safety rule is changed, its mutation must be changed too.
func TestMutationsFitTheCode(t *testing.T) {
	names := map[string]bool{}
	for _, m := range allMutations() {
		t.Run(m.name, func(t *testing.T) {
			require.False(t, names[m.name])
			names[m.name] = true
			require.NotEmpty(t, m.rule)
			require.NotEqual(t, m.test == "", m.breaks == nil, "a mutation names either a test or invariants")
			if m.scenario != "" {
				require.FileExists(t, m.scenarioFile())
			}
			for _, e := range m.edits() {
				require.NotEmpty(t, e.apply(t))
			}
		})
	}
}

// An exemption that disables an invariant fails the mutation for that invariant.
func TestInvariantsHaveMutations(t *testing.T) {
	var shown []string
	for _, m := range allMutations() {
		shown = append(shown, m.breaks...)
	}
	require.Subset(t, shown, invariants.All)
}

// Files with several rules.
const (
	crmFencing   = "crm/decide/fencing.go"
	fenceTerm    = "crm/fence/term.go"
	fenceJob     = "crm/fence/job.go"
	leaseLease   = "internal/lease/lease.go"
	muxCore      = "watchdogmux/core.go"
	pmxcfsioLock = "pmxcfsio/lock.go"
)

// severe and benign are clusters in which all nodes run our stack.
var (
	severe = faults.Profile{Mode: faults.AllNative}
	benign = faults.Profile{Mode: faults.AllNative, Benign: true}
)

// mutations are the safety rules of the daemons, and how to remove each.
var mutations = []mutation{
	{
		name: "watchdog is not armed", scenario: "fast-node-fails", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule:      "A lock counts only with an armed watchdog.",
		edit:      edit{leaseLease, "err := l.protect()", "var err error"},
		assertion: edit{safetyStart, "!facts.WatchdogIsOpen()", "false"},
	},
	{
		name: "watchdog is updated without the lock", scenario: "restart-without-the-lock", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "The watchdog is updated only while the lock is refreshed, and for 20 seconds more.",
		edit: edit{leaseLease, "l.env.Monotonic() < l.graceEnd()", "l.cfg.Grace > 0"},
	},
	{
		name: "silent daemon is waited for", scenario: "fast-node-fails", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "The multiplexer resets the node when a daemon is silent for 60 seconds.",
		edit: edit{muxCore, "if silence <= cl.timeout {", "if silence <= 10*ClientTimeout {"},
	},
	{
		name: "dead daemon is forgiven", scenario: "crash-loop-on-an-isolated-node", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "The watchdog of a daemon that ends without signing off stays open.",
		edit: edit{muxCore, "c.vacate(e, cl)", "c.leave(e, cl)"},
	},
	{
		name: "dead client without a role is forgiven", test: "./watchdogmux TestCoreKeepsSelfFenceTimeout",
		rule: "The multiplexer resets the node when a client that can have no successor ends without signing off.",
		edit: edit{muxCore, "\t\tc.blame(expiry.Died, e.Client)\n\t\tc.stopFeeding()\n", ""},
	},
	{
		name: "node gets no time to die", scenario: "clock-set-forward-in-a-cut", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "A free lock proves the death of a node only when it has been away for long enough to die.",
		edit: edit{fenceTerm, "bound := ResetBound(s.timeouts)", "bound := 0 * ResetBound(s.timeouts)"},
	},
	{
		name: "services are taken before the fence", scenario: "restart-without-the-lock", breaks: []string{invariants.NotTwice},
		rule: "Services leave a lost node only when it is fenced.",
		edit: edit{crmFencing, "\t\tif !fenced[s.Node] {\n\t\t\tcontinue\n\t\t}\n", ""},
	},
	{
		name: "node is fenced without its lock", scenario: "restart-without-the-lock", breaks: []string{invariants.NotTwice},
		rule: "A node is fenced when its agent lock was taken.",
		edit: edit{crmFencing, "\tif used >= r.in.Results.Fenced[node] {\n", "\tif false {\n"},
	},
	{
		name: "master has no lock", profile: severe, seed: 3, breaks: []string{invariants.NoRoguePowerOff},
		rule: "Master is who holds the manager lock.",
		edit: edit{"crm/daemon.go", "\tif c.takeLock() {\n", "\tif c.takeLock() || true {\n"},
	},
	{
		name: "short outage costs a node", profile: benign, seed: 2, breaks: []string{invariants.NoReset},
		rule: "A node is fenced only when it has been away for a minute.",
		edit: edit{"crm/nodestate/states.go", "\tFenceDelay = 60\n", "\tFenceDelay = 5\n"},
	},
	{
		name: "old results are believed", profile: severe, seed: 3, breaks: []string{invariants.StatusIsTrue, invariants.Runs},
		rule: "A result counts only for the order that it came of.",
		edit: edit{"crm/decide/lifecycle.go", "s.renewCommand(s.ServiceStatus)", "s.UID = string(s.sid)"},
	},
	{
		name: "lock of another node counts", profile: severe, seed: 2, breaks: []string{invariants.Locked},
		rule: "A lock that is there already was not taken.",
		edit: edit{
			pmxcfsioLock, "\terr := l.fs.mount.makeLock(l.path)\n",
			"\terr := l.fs.mount.makeLock(l.path)\n\tif errors.Is(err, syscall.EEXIST) {\n\t\terr = nil\n\t}\n",
		},
	},
	{
		name: "self-fencing timeout is cut short", scenario: "fast-node-fails", breaks: []string{invariants.Margin, invariants.NotTwice},
		rule: "A promise proves the death of a node only when all of it has passed.",
		edit: edit{"crm/fence/plan.go", "p.SelfFenceTime = silence", "p.SelfFenceTime = silence / 2"},
	},
	{
		name: "self-fencing timeout leaves out the device", scenario: "watchdog-counts-double", breaks: []string{invariants.Locked},
		rule: "A promise is the sum of all timeouts.",
		edit: edit{"internal/ha/timeouts.go", "t.Client + t.Device + resetSlack", "t.Client + resetSlack"},
	},
	{
		name: "grace period is not shortened", scenario: "fast-node-fails", breaks: []string{invariants.Locked, invariants.NotTwice},
		rule: "An LRM keeps to the grace period that its promise counts with.",
		edit: edit{"internal/lease/grace.go", "min(l.cfg.Grace, l.timeouts.Grace)", "l.cfg.Grace"},
	},
	{
		name: "grace period beside an absent Perl node", scenario: "perl-master-returns-with-a-stale-replica", breaks: []string{invariants.NoWorse},
		rule: "An LRM has no grace period while a Perl master may miss the refreshes of its lock.",
		edit: edit{"lrm/internal/selffence/grace.go", "suspend := absent || p.perlWasAbsent", "suspend := false"},
	},
	{
		name: "grace period does not return", scenario: "isolation-in-a-mixed-cluster", breaks: []string{invariants.NotReset},
		rule: "An LRM has its grace period again when all nodes of a mixed cluster are online.",
		edit: edit{"lrm/internal/selffence/grace.go", "p.perlWasAbsent = absent", "p.perlWasAbsent = suspend"},
	},
	{
		name: "power-off has no local copy", scenario: "start-alone-loses-the-record-of-a-power-off", breaks: []string{invariants.HarmsOnce},
		rule: "The only member keeps the record of a power-off on its own disk too.",
		edit: edit{"crm/fence/guard.go", "g.copyBeforeOrder(record)", ""},
	},
	{
		name: "off is not confirmed", scenario: "device-ignores-off", breaks: []string{invariants.Margin, invariants.NotTwice},
		rule: "Only the power state proves that a device has switched a node off.",
		edit: edit{fenceJob, "j.start(ha.FenceConfirming, Status)", "j.enter(ha.FenceOff)"},
	},
	{
		name: "one power supply is enough", scenario: "one-outlet-ignores-off", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "All parts of a device must confirm.",
		edit: edit{fenceJob, "!slices.ContainsFunc(answers, func(a Answer) bool { return !a.Off && !a.SeemsOff })", "answers[0].Off"},
	},
	{
		name: "both means hardware", scenario: "both-and-a-liar", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "With 'fencing: both' a device that says off is not enough.",
		edit: edit{"crm/fence/plan.go", "c.Mode == hacfg.FencingHardware", "c.Mode != hacfg.FencingWatchdog"},
	},
	{
		name: "own lock is waited for", profile: severe, seed: 2, breaks: []string{invariants.Runs},
		rule: "After a reset an LRM takes over the lock that its node had.",
		edit: edit{
			pmxcfsioLock, "return l.take(ctx, l.refresh)",
			"return l.take(ctx, func(*leaseState, time.Duration) error { return syscall.EEXIST })",
		},
	},
	{
		name: "lock of another node is removed", profile: severe, seed: 1, breaks: []string{invariants.Margin},
		rule: "Only its owner gives a lock back.",
		edit: edit{pmxcfsioLock, `		if err := l.refresh(s, now); err != nil {
			return err
		}
		if s.left(l.fs.clock.Boot()) < LockLifetime/2 {
			return ErrTimeout // this process was stopped meanwhile, and may be again
		}
`, ""},
	},
}
