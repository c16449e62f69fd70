package simulator

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// shop is a database on node3, two applications on node3 and node2, and a proxy on node3. By their IDs they
// would start the wrong way round. vm:105 is to stay stopped.
const shop = `{
	"vm:101": {"node": "node3", "state": "started", "config": {"startup": "order=3"}},
	"vm:102": {"node": "node2", "state": "started", "config": {"startup": "order=2"}},
	"ct:103": {"node": "node3", "state": "started", "config": {"startup": "order=2,down=20"}},
	"vm:104": {"node": "node3", "state": "started", "config": {"startup": "order=1,up=30,down=90", "agent": "1"}},
	"vm:105": {"node": "node1", "state": "stopped"}
}`

const (
	proxy, app1, app2, database = "vm:101", "vm:102", "ct:103", "vm:104"
	powerBack                   = "power node1 on; power node2 on; power node3 on"
	powerCut                    = "power node1 off; power node2 off; power node3 off"
	orderAll                    = "order: everything\n\tall\n"
)

// night is the log of a scenario from its second step on, when all guests have long been running.
type night struct {
	t     *testing.T
	lines []Line
	*Cluster
}

// playShop plays steps such as "1000; network node3 off", until the time 3000.
func playShop(t *testing.T, policies string, steps ...string) night {
	t.Helper()
	var list [][]string
	for _, step := range slices.Concat([]string{"0; " + powerBack}, steps, []string{"3000; end"}) {
		list = append(list, strings.Split("at "+step, "; "))
	}
	commands, err := json.Marshal(list)
	require.NoError(t, err)
	s, err := dir{
		fileServices: shop, fileCommands: string(commands), filePolicies: policies, FileDaemons: ByEvents, fileDatacenter: `{"max_workers": 4}`,
	}.parse()
	require.NoError(t, err)
	n := night{t: t}
	n.Cluster, err = New(s, Options{Wire: true, OnLine: func(l Line) {
		if l.At >= 1000 {
			n.lines = append(n.lines, l)
		}
	}})
	require.NoError(t, err)
	require.NoError(t, n.Run())
	return n
}

func (n night) String() string {
	var b strings.Builder
	for _, l := range n.lines {
		b.WriteString(strings.TrimSpace(l.String()) + "\n")
	}
	return b.String()
}

// at returns the time of the first line with a text.
func (n night) at(text string) ha.Epoch {
	n.t.Helper()
	i := slices.IndexFunc(n.lines, func(l Line) bool { return strings.Contains(l.Text, text) })
	require.GreaterOrEqual(n.t, i, 0, "no line has %q in\n%s", text, n)
	return n.lines[i].At
}

func (n night) never(texts ...string) {
	n.t.Helper()
	for _, text := range texts {
		require.NotContains(n.t, n.String(), text)
	}
}

// gap checks the time from one line to another.
func (n night) gap(first, then string, least, most ha.Seconds) {
	n.t.Helper()
	gap := n.at(then).Sub(n.at(first))
	require.True(n.t, least <= gap && gap <= most, "%q comes %d s after %q in\n%s", then, gap, first, n)
}

// running returns the guests that run at the end, sorted.
func (n night) running() (sids []string) {
	for _, node := range n.nodes {
		for sid, runs := range node.running {
			if runs {
				sids = append(sids, string(sid))
			}
		}
	}
	slices.Sort(sids)
	return sids
}

var wholeShop = []string{app2, proxy, app1, database}

func starting(sid string) string { return "starting service " + sid }
func stopping(sid string) string { return "stopping service " + sid }

func TestStartOrder(t *testing.T) {
	t.Run("without a policy no guest waits", func(t *testing.T) {
		n := playShop(t, "", "1000; power node3 off")
		n.gap(starting(database), starting(proxy), 0, 0)
		n.never("order:")
	})

	t.Run("after waits for the agent", func(t *testing.T) {
		const after = "order: apps\n\tservices ct:103\n\tafter vm:104\n\ttimeout 100\n"
		const noPause = "1000; service vm:104 configure startup=; "
		n := playShop(t, after, noPause+"power node3 off")
		n.gap(starting(database), starting(app2), actionSeconds, actionSeconds+3)
		n.gap(starting(database), starting(proxy), 0, 0)

		n = playShop(t, after+"\tready agent\n", noPause+"power node3 off")
		n.gap(starting(database), starting(app2), actionSeconds+bootSeconds, actionSeconds+bootSeconds+3)

		n = playShop(t, after+"\tready agent\n", noPause+"service vm:104 fail agent always; power node3 off")
		n.gap(starting(database), starting(app2), 100, 104)
		n.at("ct:103 waits no longer for vm:104, and starts")
	})

	t.Run("broken guest keeps no other down", func(t *testing.T) {
		t.Run("it ends in error", func(t *testing.T) {
			n := playShop(t, orderAll, "1000; service vm:104 fail start always; power node3 off")
			n.gap("'vm:104': state changed from 'started' to 'error'", starting(app2), 0, 2)
			require.Equal(t, wholeShop[:3], n.running())
		})
		t.Run("it finds no node", func(t *testing.T) {
			n := playShop(t, orderAll, "1000; rule add node-affinity pin resources=vm:104 nodes=node3 strict=1", "1020; power node3 off")
			n.gap("recover service 'ct:103'", starting(app2), 300, 303)
			n.gap(starting(app2), starting(proxy), actionSeconds, actionSeconds+4) // the rest keeps its order
		})
		t.Run("it is not to run", func(t *testing.T) {
			n := playShop(t, orderAll, "1000; service vm:104 stopped", "1100; power node3 off")
			n.gap("recover service 'ct:103'", starting(app2), 0, 2)
		})
	})

	t.Run("node that goes down stops its guests in reverse", func(t *testing.T) {
		n := playShop(t, orderAll, "1000; shutdown node3")
		n.gap(stopping(proxy), stopping(app2), actionSeconds, actionSeconds+2)
		n.gap(stopping(app2), stopping(database)+" (timeout=90)", actionSeconds, actionSeconds+2)
		n.never("watchdog)")
		require.Equal(t, wholeShop, n.running())
	})
}

func TestOrderAndPauseHoldAcrossNodesAfterAFailover(t *testing.T) {
	n := playShop(t, orderAll, "1000; power node3 off")
	n.gap(starting(database), starting(app2), actionSeconds+30, actionSeconds+34)
	n.gap(starting(app2), starting(proxy), actionSeconds, actionSeconds+4)
	n.at("order: vm:101 waits until vm:104 is ready")
	n.never(starting(app1), stopping(app1), "no longer")
	require.Equal(t, wholeShop, n.running())
}

// After a power cut the manager status says that all guests run.
func TestOrderHoldsAfterAPowerCut(t *testing.T) {
	n := playShop(t, orderAll, "1000; "+powerCut, "1100; power node1 on; power node2 on", "1120; power node3 on")
	n.gap(starting(database), starting(app1), actionSeconds+30, actionSeconds+34)
	n.gap(starting(app1), starting(proxy), actionSeconds, actionSeconds+4)
	require.Equal(t, wholeShop, n.running())
}

func TestStopsGoInReverseWithTheirTimeouts(t *testing.T) {
	const stopAll = "1000; service vm:104 stopped; service ct:103 stopped; service vm:102 stopped; service vm:101 stopped"
	n := playShop(t, orderAll, stopAll)
	n.gap(stopping(proxy), stopping(app1), actionSeconds, actionSeconds+4)
	n.gap(stopping(app1), stopping(database)+" (timeout=90)", actionSeconds, actionSeconds+4)
	n.at(stopping(app2) + " (timeout=20)")
	require.Empty(t, n.running())

	n = playShop(t, "", stopAll)
	n.gap(stopping(proxy), stopping(database), 0, 0)
	n.never("timeout=")

	n = playShop(t, orderAll, "1000; service vm:101 lock; service vm:101 stopped; service vm:104 stopped")
	n.gap("'vm:104': state changed", stopping(database), 300, 303)

	n = playShop(t, orderAll, "1000; service vm:101 lock; service vm:101 stopped; service vm:104 stop 0")
	n.gap("'vm:104': state changed", stopping(database), 0, 2)
}
