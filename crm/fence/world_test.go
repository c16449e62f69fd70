package fence

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// world is the environment of the CRM on node a. Its fence agents end when the test says so.
type world struct {
	now     ha.Instant
	stamps  map[string]ha.Instant // by node; under "" that of the manager lock
	version MembersVersion
	blind   error // of a sample at the version
	running []*run
}

type run struct {
	Call
	answer    *Answer
	cancelled bool
}

func (r *run) Answer() (Answer, bool) { return *cmp.Or(r.answer, &Answer{}), r.answer != nil }
func (r *run) Cancel()                { r.cancelled = true }

func (w *world) NodeName() string      { return "a" }
func (w *world) Now() ha.Epoch         { return ha.Epoch(w.now) }
func (w *world) Monotonic() ha.Instant { return w.now }
func (w *world) Log(ha.Entry)          {}

func (w *world) versionSample() VersionSample {
	return VersionSample{w.version, w.blind == nil, w.now, w.now}
}

// look is one at which the given nodes are offline.
func (w *world) look(offline ...string) Sample {
	l := Sample{Members: members(offline...), At: w.now, Wall: ha.Epoch(w.now), Manager: new(ha.Epoch(w.stamps[""])), Agents: map[string]ha.Epoch{}}
	for _, node := range offline {
		l.Agents[node], l.Version = ha.Epoch(w.stamps[node]), w.versionSample()
	}
	return l
}

func (w *world) StartAgent(call Call) AgentRun {
	w.running = append(w.running, &run{Call: call})
	return w.running[len(w.running)-1]
}

// answer ends the oldest agent, whose call must be "AGENT ACTION".
func (w *world) answer(t *testing.T, call string, a Answer) {
	t.Helper()
	require.NotEmpty(t, w.running, call)
	r := w.running[0]
	require.Equal(t, call, r.Agent+" "+string(r.Action))
	r.answer, w.running = &a, w.running[1:]
}

// members returns the nodes a to e. The given ones are offline.
func members(offline ...string) map[string]nodestate.Member {
	all := map[string]nodestate.Member{}
	for _, node := range []string{"a", "b", "c", "d", "e"} {
		all[node] = nodestate.Member{Online: !slices.Contains(offline, node)}
	}
	return all
}
