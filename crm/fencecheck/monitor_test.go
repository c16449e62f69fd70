package fencecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
)

var nodes = []string{"n1", "n2", "n3", "n4", "n5"}

// site is a cluster with a monitor on each node, and an injected clock.
type site struct {
	t        *testing.T
	now      time.Time
	files    map[string][]byte
	writeErr error
	online   map[string]bool
	version  int64
	config   fence.Config
	notices  int

	mu     sync.Mutex
	logins map[string]int // by the argument "ip"
	answer func(from string, args []string) fence.Answer
}

// newSite connects each node with arguments in which %s is its name.
func newSite(t *testing.T, arguments string) *site {
	t.Helper()
	s := &site{t: t, now: time.Unix(1_800_000_000, 0), files: map[string][]byte{}, online: map[string]bool{}, logins: map[string]int{}}
	s.answer = func(string, []string) fence.Answer { return fence.Answer{} }
	for _, node := range nodes {
		s.online[node] = true
	}
	s.connect(arguments)
	return s
}

func (s *site) connect(arguments string) {
	lines := []string{"device d fence_test"}
	for _, node := range nodes {
		lines = append(lines, "connect d node="+node+" "+fmt.Sprintf(arguments, node))
	}
	devices, err := hacfg.ParseFenceStrictly("", []byte(strings.Join(lines, "\n")))
	require.NoError(s.t, err)
	s.config = fence.Config{FenceOptions: hacfg.DefaultFenceOptions(), Mode: hacfg.FencingHardware, Devices: devices}
}

func (s *site) Now() time.Time { return s.now }

func (s *site) Sleep(_ context.Context, d time.Duration) error {
	s.now = s.now.Add(d)
	return nil
}

func (s *site) Read(_ context.Context, name string) ([]byte, error) { return s.files[name], nil }

func (s *site) Write(_ context.Context, name string, data []byte) error {
	if s.writeErr == nil {
		s.files[name] = data
	}
	return s.writeErr
}

func (s *site) Members(context.Context) (store.Members, error) {
	members := store.Members{Version: s.version, Nodes: map[string]store.Member{}}
	for node, online := range s.online {
		members.Nodes[node] = store.Member{Online: online}
	}
	return members, nil
}

type agentsOn struct {
	*site

	node string
}

func (agentsOn) Describe(context.Context, string) (*fenceagent.Metadata, error) {
	return &fenceagent.Metadata{}, nil
}

func (a agentsOn) Status(_ context.Context, command hacfg.FenceCommand, _ ha.Seconds) fence.Answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.logins[strings.TrimPrefix(command.Args[0], "ip=")]++
	return a.answer(a.node, command.Args)
}

// pass lets the nodes take their turns for some time.
func (s *site) pass(d time.Duration) {
	for end := s.now.Add(d); s.now.Before(end); {
		for _, node := range nodes {
			m := Monitor{
				Node: node, Cluster: s, Clock: s, Agents: agentsOn{s, node}, Log: func(ha.Entry) {},
				Config: func() fence.Config { return s.config }, Notify: func(fencestate.Suspension) { s.notices++ },
			}
			require.NoError(s.t, m.AwaitTurn(s.t.Context()))
			require.ErrorIs(s.t, m.Check(s.t.Context()), s.writeErr)
		}
	}
}

func (s *site) status() *Status {
	status, err := Read(s.t.Context(), s, s.config.Devices, s.online, ha.Epoch(s.now.Unix()))
	require.NoError(s.t, err)
	return &status
}

func (s *site) connection(node string) Connection {
	return s.status().Connection(node, s.config.Levels(node)[0])
}

// respond gives an answer to the queries that have an argument, and "on" to all others.
func (s *site) respond(argument string, answer fence.Answer) {
	s.answer = func(_ string, args []string) fence.Answer {
		if slices.Contains(args, argument) {
			return answer
		}
		return fence.Answer{}
	}
}

var refused = fence.Answer{Err: errors.New("login refused")}

func TestEachNodeAsksAboutTheOthersOnceAnHour(t *testing.T) {
	s := newSite(t, "ip=%s")
	require.Equal(t, Unchecked, s.connection("n1").Condition)
	s.pass(150 * time.Minute)
	for _, node := range nodes {
		require.Equal(t, 3*(len(nodes)-1), s.logins[node])
		require.Equal(t, Working, s.connection(node).Condition)
	}
	clear(s.logins)
	s.config.Mode = hacfg.FencingWatchdog
	s.pass(4 * time.Hour)
	require.Empty(t, s.logins)
	require.Equal(t, Unchecked, s.connection("n1").Condition)
}

func TestWrongLoginsAreLimited(t *testing.T) {
	for address, arguments := range map[string]string{"n5": "ip=%s", "pdu": "ip=pdu plug=%s"} {
		t.Run(address, func(t *testing.T) {
			s := newSite(t, arguments)
			s.respond("ip="+address, refused)
			s.pass(23 * time.Hour)
			require.Equal(t, MaxFailures, s.logins[address])
			require.Equal(t, Failing, s.connection("n5").Condition)
			s.pass(52 * time.Hour)
			require.Equal(t, MaxFailures+3, s.logins[address], "one a day")

			s.respond("", refused)
			s.connect(arguments + " username=other")
			s.pass(10 * time.Minute)
			require.Equal(t, Working, s.connection("n5").Condition, "new settings are checked at once")
		})
	}
	t.Run("without a record", func(t *testing.T) {
		s := newSite(t, "ip=%s")
		s.writeErr = store.ErrFull
		s.pass(time.Hour)
		require.Empty(t, s.logins)
	})
	t.Run("in a test", func(t *testing.T) {
		s := newSite(t, "ip=%s")
		s.respond("ip=n1", refused)
		batch := Batch{Queries: slices.Concat(Queries("n1", s.config.Levels("n1")[0]), Queries("n2", s.config.Levels("n2")[0]))}
		for _, node := range nodes {
			batch.Count(batch.Ask(t.Context(), agentsOn{s, node}))
		}
		require.Equal(t, map[string]int{"n1": MaxFailures, "n2": len(nodes)}, s.logins)
	})
}

func TestPredictionsNeedADeviceToWorkFromEveryOtherNode(t *testing.T) {
	s := newSite(t, "ip=%s")
	s.answer = func(from string, _ []string) fence.Answer { return map[string]fence.Answer{"n2": refused}[from] }
	s.pass(3 * time.Hour)
	require.Equal(t, []string{"n2"}, s.connection("n1").FailingOn)
	require.NoError(t, ChangeState(t.Context(), s, func(state *fencestate.State) {
		for _, node := range nodes {
			state.Prove(node, s.config.Levels(node)[0], 1, 0)
		}
	}))
	plan := func(node string) fence.Plan { return s.status().Reliable(s.config).Plan(node, ha.DefaultTimeouts) }
	require.False(t, plan("n1").OffSuffices)
	require.True(t, plan("n2").OffSuffices)
	s.config.Mode = hacfg.FencingBoth
	require.Zero(t, plan("n1").SelfFenceTime, "the master still tries the device, and then waits for the lock")

	s.respond("", refused)
	s.pass(70 * time.Minute)
	require.Equal(t, Working, s.connection("n1").Condition)
}

func TestEstimateIncludesTheTimeoutOfAFailingDevice(t *testing.T) {
	mode, masterNode := hacfg.FencingHardware, "n2"
	seconds := func(failing string) ha.Seconds {
		s := newSite(t, "ip=%s")
		const text = "device a fence_test\nconnect a node=n1 ip=a\ndevice b fence_test\nconnect b node=n1 ip=b"
		devices, err := hacfg.ParseFenceStrictly("", []byte(text))
		require.NoError(t, err)
		s.config.Devices, s.config.Mode = devices, mode
		s.respond("ip="+failing, refused)
		s.pass(3 * time.Hour)
		require.NoError(t, ChangeState(t.Context(), s, func(state *fencestate.State) {
			for _, level := range s.config.Levels("n1") {
				state.Prove("n1", level, 1, 0)
			}
		}))
		master := &ha.ManagerStatus{MasterNode: masterNode, Promise: 1, Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{}}
		for _, node := range nodes {
			master.NodeStatus[node] = ha.NodeOnline
		}
		return s.status().Reliable(s.config).Estimate("n1", master, &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive}).Seconds
	}
	require.Equal(t, seconds("none")+hacfg.DefaultFenceOptions().Timeout, seconds("a"))
	require.Equal(t, seconds("none"), seconds("b"), "the master does not get to that device")

	mode = hacfg.FencingBoth
	require.Equal(t, seconds("none"), seconds("a"), "the lock expires later")
	masterNode = "n1"
	require.Equal(t, seconds("none")+hacfg.DefaultFenceOptions().Timeout, seconds("a"))
}

func TestOffForARunningNode(t *testing.T) {
	t.Run("suspends the device", func(t *testing.T) {
		s := newSite(t, "ip=%s")
		s.respond("ip=n2", fence.Answer{Off: true})
		s.pass(2 * time.Hour)
		require.Equal(t, Suspended, s.connection("n3").Condition)
		require.Equal(t, 1, s.notices)
	})
	t.Run("is only a failure if no master would believe it", func(t *testing.T) {
		s := newSite(t, "ip=%s")
		s.respond("ip=n2", fence.Answer{SeemsOff: true})
		s.pass(10 * time.Minute)
		require.Equal(t, Failing, s.connection("n2").Condition)
	})
	t.Run("is ignored if the node has just failed", func(t *testing.T) {
		s := newSite(t, "ip=%s")
		s.answer = func(_ string, args []string) fence.Answer {
			if args[0] == "ip=n2" {
				s.online["n2"] = false
				s.version++
			}
			return fence.Answer{Off: args[0] == "ip=n2"}
		}
		s.pass(10 * time.Minute)
		require.Equal(t, Unchecked, s.connection("n2").Condition)
	})
}

func TestOffInATestSuspendsOnlyIfTheNodeIsOnline(t *testing.T) {
	for _, isOnline := range []bool{false, true} {
		s := newSite(t, "ip=%s")
		s.online["n2"] = isOnline
		answer := Answered{Queries("n2", s.config.Levels("n2")[0])[0], Reply{Off: true}}
		_, err := SuspendContradicted(t.Context(), s, s.config.Devices, 1, []Answered{answer})
		require.NoError(t, err)
		s.pass(2 * time.Hour) // the wrong machine is on again
		require.Equal(t, isOnline, s.connection("n3").Condition == Suspended)
	}
}

// That is so after a master has hit itself and has booted again, until the next master records the suspension.
func TestPowerOffWithoutAResultIsShownAsASuspension(t *testing.T) {
	s := newSite(t, "ip=%s")
	require.NoError(t, ChangeState(t.Context(), s, func(state *fencestate.State) {
		state.Record(fencestate.PowerOff{Device: "d", Node: "n2", By: "n1", Members: []string{"n1"}, Due: ha.Epoch(s.now.Unix()) + 100})
	}))
	require.Equal(t, Unchecked, s.connection("n2").Condition)
	s.now = s.now.Add(2 * time.Minute)
	require.Equal(t, Suspended, s.connection("n2").Condition)
}

func TestPredictionsAllowForAnInterruptedDrill(t *testing.T) {
	s := newSite(t, "ip=%s")
	require.NoError(t, ChangeState(t.Context(), s, func(state *fencestate.State) {
		state.Drill = fencestate.Drill{Node: "n2", Until: ha.Epoch(s.now.Unix()) + 100}
	}))
	require.Empty(t, s.status().Reliable(s.config).Levels("n2"))
	s.now = s.now.Add(2 * time.Minute)
	require.NotEmpty(t, s.status().Reliable(s.config).Levels("n2"))
}
