package scenarios

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	comparing "pveha/observer/compare"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
	"pveha/testbed/kit/sample"
)

// onlooker shows a comparer what the reference reads and writes while it plays a recording.
type onlooker struct {
	crm.Env  // of the CRM whose round it is
	comparer *comparing.Comparer
	events   []history.Event

	now, due ha.Instant
	queue    string
	status   *ha.ManagerStatus
	written  []*ha.ManagerStatus
	falsify  func(number int, status *ha.ManagerStatus) bool // nil: none
	done     bool                                            // it has seen a forged status
}

func (o *onlooker) Now() ha.Epoch                                 { return ha.Epoch(o.now) }
func (o *onlooker) Monotonic() ha.Instant                         { return o.now }
func (o *onlooker) Queue() (string, int64, error)                 { return o.queue, 0, nil }
func (o *onlooker) ReadManagerStatus() (*ha.ManagerStatus, error) { return o.status, nil }

func (o *onlooker) Members() (map[string]nodestate.Member, error) {
	if !o.Quorate() {
		return nil, errors.New("no quorum")
	}
	return o.Env.Members()
}

// lookUntil looks whenever that is due, and at a time.
func (o *onlooker) lookUntil(at ha.Epoch) {
	for last := o.done; !last; {
		o.now, last = max(o.now, min(o.due, ha.Instant(at))), o.due >= ha.Instant(at)
		next, _ := o.comparer.Look() // a recording may fail every read
		o.due = o.now.Add(next)
	}
}

// watchedEnv is the environment of a CRM of the reference.
type watchedEnv struct {
	crm.Env
	o *onlooker
}

// ManagerLock begins a round.
func (e watchedEnv) ManagerLock() bool {
	held := e.Env.ManagerLock()
	if held && e.o.Now() < e.Now()-2 {
		e.o.Env = e.Env
		e.o.lookUntil(e.Now() - 2)
	}
	return held
}

func (e watchedEnv) TakeCommands() (string, error) {
	queue, err := e.Env.TakeCommands()
	for _, e.o.queue = range []string{queue, ""} {
		_ = e.o.comparer.LookAtQueue() // it cannot fail
	}
	return queue, err
}

func (e watchedEnv) WriteManagerStatus(s *ha.ManagerStatus) error {
	err := e.Env.WriteManagerStatus(s)
	if o := e.o; err == nil {
		o.Env, o.status = e.Env, s.Clone()
		forged := o.falsify != nil && o.falsify(len(o.written), o.status)
		o.written = append(o.written, o.status)
		o.due = max(o.due, ha.Instant(e.Now()))
		o.lookUntil(e.Now())
		o.done = o.done || forged
	}
	return err
}

func watch(c corpus.Case, falsify func(int, *ha.ManagerStatus) bool) *onlooker {
	o := &onlooker{status: &ha.ManagerStatus{}, falsify: falsify}
	o.comparer = comparing.New(o, func(e history.Event) { o.events = append(o.events, e) })
	_ = Play(c, io.Discard, simulator.Options{Digest: true, Perl: func() simulator.Daemons { // some recordings end with an error
		d := Reference()
		plain := d.CRM
		d.CRM = func(env crm.Env, cfg crm.Config) simulator.CRM { return plain(watchedEnv{env, o}, cfg) }
		return d
	}})
	return o
}

func TestObserverOnRecordedScenarios(t *testing.T) {
	cases, _ := recordings(t)
	counts := observe(t, sample.Of(cases))
	if !testing.Short() {
		for _, k := range comparing.Kinds {
			// No recording has corosync.conf, storages, policies, pvestatd, an LRM that reports its fitness, or a preference that
			// separation defeats. The tests of observer whose names begin with TestKind have these.
			unrecorded := []string{
				"two quorums", "node that does not suit", "node without enough memory", "spread policy",
				"node that is unfit", "preference that gives way",
			}
			assert.Equal(t, slices.Contains(unrecorded, k.Name), counts[k.Name] == 0, k.Name)
		}
	}
}

// observe checks that every decision is the same or of a listed kind, and returns how many there are of each.
func observe(t *testing.T, cases []corpus.Case) map[string]int {
	t.Helper()
	events := make([][]history.Event, len(cases))
	parallel(len(cases), func(i int) { events[i] = watch(cases[i], nil).events })
	counts, unseen := map[string]int{}, 0
	for i, c := range cases {
		for _, e := range events[i] {
			if e.Compared == nil {
				continue
			}
			counts["same"] += e.Compared.Same
			for why, n := range e.Compared.Unseen {
				counts["not compared: "+why] += n
				unseen += n
			}
			for _, d := range e.Compared.Differences {
				counts[d.Kind]++
				if d.Kind == "" {
					t.Errorf("%s at %d: %+v", c.Name, e.Stamp, d)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[name], name)
	}
	require.Greater(t, counts["same"], 30*unseen)
	return counts
}

// forgery changes the entry of a service in a status, and reports whether it could. was is nil for a new service.
type forgery func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool

// otherNode returns an online node that an entry does not name, or "".
func otherNode(status *ha.ManagerStatus, s *ha.ServiceStatus) string {
	for _, node := range nodestate.States(status.NodeStatus).OnlineNodes() {
		if node != s.Node && node != s.Target {
			return node
		}
	}
	return ""
}

func unchanged(was, is *ha.ServiceStatus, state ha.ServiceState) bool {
	return is.State == state && history.EntryOf(was) == history.EntryOf(is)
}

// becomes gives a service that rests in a state another.
func becomes(from, to ha.ServiceState) forgery {
	return func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		rests := unchanged(was, is, from) && status.NodeStatus[is.Node] == ha.NodeOnline
		is.State, is.Running = to, false
		return rests
	}
}

var forgeries = map[string]forgery{
	"recovery to another node": func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		recovered := was != nil && was.State == ha.Fence && is.State == ha.Started
		is.Node = otherNode(status, is)
		return recovered && is.Node != ""
	},
	"move to another node": func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		begins := is.Target != "" && !history.EntryOf(was).Moving()
		is.Target = otherNode(status, is)
		return begins && is.Target != ""
	},
	"needless move": func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		rests := unchanged(was, is, ha.Started)
		is.State, is.Running, is.Target = ha.Migrate, false, otherNode(status, is)
		return rests && is.Target != ""
	},
	"fencing before the delay": func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		waits := unchanged(was, is, ha.Started) && is.Running && status.NodeStatus[is.Node] == ha.NodeUnknown
		is.State, is.Running = ha.Fence, false
		return waits
	},
	"recovery without a fencing": func(status *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		waits := unchanged(was, is, ha.Fence) && status.NodeStatus[is.Node] == ha.NodeFence
		is.State, is.Node = ha.Started, otherNode(status, is)
		return waits && is.Node != ""
	},
	"decision left out": func(_ *ha.ManagerStatus, was, is *ha.ServiceStatus) bool {
		if was == nil || was.State == is.State || is.State == ha.Fence { // when to fence, the master's clock decides
			return false
		}
		*is = *was
		return true
	},
	"needless fencing": becomes(ha.Started, ha.Fence),
	"needless stop":    becomes(ha.Started, ha.RequestStop),
	"needless start":   becomes(ha.Stopped, ha.Started),
	"needless error":   becomes(ha.Started, ha.Error),
	"needless freeze":  becomes(ha.Started, ha.Freeze),
	"error forgotten":  becomes(ha.Error, ha.Started),
}

// forge returns the first entry to which a forgery applies, among the statuses in which all was the same.
func forge(o *onlooker, f forgery) (number int, sid ha.SID, forged *ha.ServiceStatus) {
	for number := 1; number < len(o.written); number++ {
		status := o.written[number]
		if slices.ContainsFunc(o.events, func(e history.Event) bool {
			return e.Stamp >= o.written[number-1].Timestamp && e.Stamp <= status.Timestamp && len(e.Compared.Differences)+len(e.Compared.Unseen) > 0
		}) {
			continue
		}
		for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
			if is := status.ServiceStatus[sid].Clone(); f(status, o.written[number-1].ServiceStatus[sid], is) {
				return number, sid, is
			}
		}
	}
	return 0, "", nil
}

// Each recording is played again with one forged decision, for some of the sorts. That has to be a finding, with a round
// that differs in a replay too. Only a move that depends on the load may be left open.
func TestObserverFindsForgedDecisions(t *testing.T) {
	all, _ := recordings(t)
	cases := sample.Of(all)
	var mu sync.Mutex
	found, open := map[string]int{}, map[string]int{}
	parallel(len(cases), func(i int) {
		c := cases[i]
		honest := watch(c, nil)
		for n, name := range slices.Sorted(maps.Keys(forgeries)) {
			number, sid, forged := forge(honest, forgeries[name])
			if forged == nil || name != "error forgotten" && (i+n)%6 != 0 { // that one fits few
				continue
			}
			o := watch(c, func(at int, status *ha.ManagerStatus) bool {
				if at == number {
					forged.UID = status.ServiceStatus[sid].UID
					status.ServiceStatus[sid] = forged
				}
				return at == number
			})
			at := slices.IndexFunc(o.events, func(e history.Event) bool { return e.Stamp == honest.written[number].Timestamp })
			if !assert.GreaterOrEqual(t, at, 0, "%s: %s of %s", c.Name, name, sid) {
				continue
			}
			verdict := o.events[at].Compared
			mu.Lock()
			if slices.ContainsFunc(verdict.Differences, func(d history.Difference) bool { return d.Kind == "" }) {
				found[name]++
				rounds := replay.Play(o.events[:at])
				assert.True(t, len(rounds) == 1 && len(rounds[0].Differences) > 0, "%s: %s of %s: %+v", c.Name, name, sid, rounds)
			} else {
				open[name]++
				assert.True(t, len(verdict.Unseen) == 1 && strings.Contains(fmt.Sprint(verdict.Unseen), "the load"), "%s: %s of %s at %d: %+v", c.Name, name, sid, o.events[at].Stamp, *verdict)
			}
			mu.Unlock()
		}
	})
	for _, name := range slices.Sorted(maps.Keys(forgeries)) {
		t.Logf("%5d found, %3d not compared: %s", found[name], open[name], name)
		assert.Greater(t, found[name], open[name], name)
	}
}
