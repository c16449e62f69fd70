package simulator

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/testbed/contract"
)

func TestContract(t *testing.T) {
	for _, wire := range []bool{false, true} {
		t.Run(fmt.Sprintf("wire=%t", wire), func(t *testing.T) {
			contract.Run(t, func(t *testing.T) contract.World { return newWorld(t, wire) })
		})
	}
}

// world is a simulated cluster without running daemons.
type world struct {
	*Cluster
	resets map[string]int // by node
}

func newWorld(t testing.TB, wire bool) *world {
	nodes := []string{"node1", "node2", "node3", "node4"}
	hardware, services := map[string]any{}, map[ha.SID]map[string]any{}
	for _, n := range nodes {
		hardware[n] = map[string]any{"power": "on", "network": "on", "maxcpu": 8, "maxmem": mebi}
	}
	for sid, c := range contract.Services(nodes) {
		services[sid] = map[string]any{
			"node": c.Node, "state": c.State, "group": c.Group, "failback": c.Failback, "auto-rebalance": c.AutoRebalance,
			"max_restart": c.MaxRestart, "max_relocate": c.MaxRelocate,
		}
	}
	services[contract.LockedGuest]["lock"] = contract.GuestLock
	s, err := Parse("world", map[string][]byte{
		fileHardware: encode(t, hardware),
		fileServices: encode(t, services),
		fileRules:    []byte(contract.Rules),
		fileGroups:   []byte(contract.Groups),
		fileCommands: []byte("[]"),
	})
	require.NoError(t, err)
	w := &world{resets: map[string]int{}}
	w.Cluster, err = New(s, Options{Log: io.Discard, Wire: wire, OnLine: w.countResets})
	require.NoError(t, err)
	return w
}

func encode(t testing.TB, v any) []byte {
	t.Helper()
	data, err := json.Marshal(v)
	require.NoError(t, err)
	return data
}

var watchdogReset = regexp.MustCompile(`^server '(.*)' stopped by poweroff \(watchdog\)$`)

func (w *world) countResets(l Line) {
	if m := watchdogReset.FindStringSubmatch(l.Text); m != nil {
		w.resets[m[1]]++
	}
}

func (w *world) Nodes() []string                      { return w.names }
func (w *world) CRM(node string) crm.Env              { return w.nodes[node].crmEnv }
func (w *world) LRM(node string) lrm.Env              { return w.nodes[node].lrmEnv }
func (w *world) Queue(line string)                    { w.cfs.queue(line) }
func (w *world) Slack() int64                         { return 0 }
func (w *world) Lacks() map[contract.Condition]string { return nil }

func (w *world) Resets(node string) (int, error) { return w.resets[node], nil }

func (w *world) Advance(seconds int64) {
	for range seconds {
		w.now++
		for _, n := range w.nodes {
			n.crmEnv.sync()
			n.lrmEnv.sync()
		}
		w.checkWatchdogs(watchdogTimeout)
	}
}

func (w *world) Took(clock ha.Clock, f func()) int64 {
	e := clock.(*env)
	before := e.spent
	f()
	return e.spent - before
}

func (w *world) Set(c contract.Condition, node string, on bool) error {
	n := w.nodes[node]
	switch c {
	case contract.CutOff:
		w.connect(n, !on)
	case contract.NoFiles:
		n.cfsRW = !on
	case contract.Stale:
		n.cfsUpdate = !on
	case contract.PoweredOff:
		if on {
			w.powerOff(n)
		} else {
			w.powerOn(n)
		}
	case contract.ShuttingDown:
		n.shutdown = string(VerbShutdown)
	case contract.Rebooting:
		n.shutdown = string(VerbReboot)
	case contract.Reset, contract.DeadMount, contract.Domains, contract.Dirs, contract.Counters, contract.GuestFiles, contract.WholeStore:
		return errors.ErrUnsupported
	}
	return nil
}
