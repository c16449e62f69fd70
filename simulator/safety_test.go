package simulator

import (
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// safetyChecker checks that no guest runs twice, is taken from a running node, or is lost.
type safetyChecker struct {
	*Cluster
	cut   map[string]bool   // nodes without a network that may still run guests
	home  map[ha.SID]string // node of each guest at the last check
	wrong []error
}

func (g *safetyChecker) complain(format string, args ...any) {
	g.wrong = append(g.wrong, fmt.Errorf("at %d: "+format, append([]any{g.now}, args...)...))
}

var (
	switched   = regexp.MustCompile(`^execute (power|network) (\S+) (on|off)$`)
	fencedLine = regexp.MustCompile(`^fencing: acknowledged - got agent lock for node '(\S+)'$`)
)

// line follows the log and checks the cluster after every line, to see guests that move
// within a round.
func (g *safetyChecker) line(l Line) {
	if g.Cluster == nil {
		return
	}
	g.check()
	if m := switched.FindStringSubmatch(l.Text); m != nil {
		// Switching the power off has the same effect as the reset.
		g.cut[m[2]] = m[1] == "network" && m[3] == "off" && g.nodes[m[2]].power
	}
	if m := fencedLine.FindStringSubmatch(l.Text); m != nil {
		if len(g.runsOn(m[1])) > 0 {
			g.complain("%s has the lock of %s, which still runs %v", l.From, m[1], g.runsOn(m[1]))
		}
		g.cut[m[1]] = false
	}
}

func (g *safetyChecker) runsOn(node string) []ha.SID {
	var all []ha.SID
	if g.nodes[node] == nil {
		return nil // a node with an unknown name
	}
	for sid, runs := range g.nodes[node].running {
		if runs {
			all = append(all, sid)
		}
	}
	return all
}

// check verifies what must always be true.
func (g *safetyChecker) check() {
	home := map[ha.SID]string{}
	for sid, guest := range g.cfs.guests {
		home[sid] = guest.Node
		if old := g.home[sid]; old != "" && old != guest.Node && g.cut[old] {
			g.complain("%s is taken from %s, which is cut off and was not seen dead", sid, old)
		}
		var on []string
		for _, name := range g.names {
			if g.nodes[name].running[sid] {
				on = append(on, name)
			}
		}
		if len(on) > 1 {
			g.complain("%s runs on %v", sid, on)
		}
	}
	g.home = home
}

// checkFinalState verifies what must be true after everything was repaired.
func (g *safetyChecker) checkFinalState() {
	v := g.View()
	for _, n := range v.Nodes {
		if n.State != ha.NodeOnline || n.CRM != ha.CRMMaster && n.CRM != ha.CRMSlave && len(v.Guests) > 0 {
			g.complain("%s is healed, but %+v", n.Name, n)
		}
	}
	for _, guest := range v.Guests {
		switch {
		case guest.State == ha.Error, guest.Wanted == ha.RequestIgnored, guest.SID.Type() == "fa":
		case guest.Wanted == ha.RequestStarted:
			if len(guest.Runs) != 1 || guest.Runs[0] != guest.Node || guest.State != ha.Started {
				g.complain("%s is wanted, but %+v", guest.SID, guest)
			}
		default:
			if len(guest.Runs) != 0 || guest.State != ha.Stopped {
				g.complain("%s is not wanted, but %+v", guest.SID, guest)
			}
		}
	}
}

// The checker must detect the errors that it is meant for.
func TestSafetyCheckerNoticesFaults(t *testing.T) {
	for name, test := range map[string]struct {
		harm func(g *safetyChecker)
		want string
	}{
		"nothing":        {func(*safetyChecker) {}, ""},
		"a second start": {func(g *safetyChecker) { g.nodes["node3"].running["vm:101"] = true }, "vm:101 runs on [node1 node3]"},
		"a stolen guest": {func(g *safetyChecker) {
			g.line(Line{Text: "execute network node1 off"})
			g.cfs.guests["vm:101"].Node = "node2"
		}, "vm:101 is taken from node1, which is cut off and was not seen dead"},
		"a guest of a node that was reset": {func(g *safetyChecker) {
			g.line(Line{Text: "execute network node1 off"})
			g.line(Line{From: "watchdog", Text: "execute power node1 off"})
			g.cfs.guests["vm:101"].Node = "node2"
			g.nodes["node1"].running, g.nodes["node2"].running = nil, map[ha.SID]bool{"vm:101": true}
		}, ""},
		"a lock that proves nothing": {func(g *safetyChecker) {
			g.line(Line{From: "node2/crm", Text: "fencing: acknowledged - got agent lock for node 'node1'"})
		}, "node2/crm has the lock of node1, which still runs [vm:101]"},
		"a lost guest":     {func(g *safetyChecker) { g.nodes["node1"].running["vm:101"] = false }, "vm:101 is wanted, but"},
		"a guest at large": {func(g *safetyChecker) { g.nodes["node2"].running["vm:102"] = true }, "vm:102 is not wanted, but"},
		"a node away":      {func(g *safetyChecker) { g.cfs.manager.NodeStatus["node2"] = ha.NodeUnknown }, "node2 is healed, but"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newRunningLab(t, dir{fileServices: `{"vm:101": {"node": "node1", "state": "started"},
				"vm:102": {"node": "node2", "state": "stopped"}}`})
			g := &safetyChecker{Cluster: l.Cluster, cut: map[string]bool{}}
			g.check()
			test.harm(g)
			g.check()
			g.checkFinalState()
			if test.want == "" {
				require.Empty(t, g.wrong)
			} else {
				require.ErrorContains(t, errors.Join(g.wrong...), test.want)
			}
		})
	}
}
