package simulator

import (
	"errors"
	"flag"
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed of the random scenarios")
	seeds     = flag.Uint64("seeds", 1000, "number of random scenarios")
)

// Whatever happens to a cluster, no guest may run twice or be lost. Repeat one scenario
// with -run Random -seed N -seeds 1.
func TestRandomScenarios(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // there are many small clusters
	for seed := *firstSeed; seed < *firstSeed+sample.Size(*seeds); seed++ {
		files := generate(seed)
		log, err := playWatched(files, Options{})
		if err != nil {
			t.Fatalf("seed %d: %v\n%s\nlog:\n%s", seed, err, files[fileCommands], log)
		}
		again, err := playWatched(files, Options{Wire: true})
		if err != nil || again != log {
			t.Fatalf("seed %d: the log differs when the status files go through their text form (%v)\nlog:\n%s\nand then:\n%s",
				seed, err, log, again)
		}
	}
}

// playWatched runs a scenario and checks it with the safety checks.
func playWatched(f dir, opts Options) (log string, err error) {
	return playWoken(f, opts, func(*Cluster) error { return nil })
}

// playWoken does the same, with events after each loop.
func playWoken(f dir, opts Options, events func(*Cluster) error) (log string, err error) {
	s, err := f.parse()
	if err != nil {
		return "", err
	}
	var b strings.Builder
	g := &protectedEntry{cut: map[string]bool{}}
	opts.Log, opts.OnLine = &b, g.line
	g.Cluster, err = New(s, opts)
	if err != nil {
		return "", err
	}
	for quiet, rest := 0, 0; quiet < settled && rest < patience; {
		before := b.Len()
		_, err := g.Loop()
		if err == nil {
			err = events(g.Cluster)
		}
		g.look()
		if len(g.wrong) > 0 {
			return b.String(), errors.Join(g.wrong...)
		}
		if err != nil {
			return b.String(), err
		}
		quiet, rest = quiet+1, rest+1
		if b.Len() > before {
			quiet = 0
		}
		if g.nextStep < len(g.scenario.Steps) {
			quiet, rest = 0, 0
		}
	}
	g.lookAtTheEnd()
	return b.String(), errors.Join(g.wrong...)
}

const (
	// settled is the number of rounds without log lines after which a cluster counts as
	// settled. They take longer than any delay of the daemons.
	settled = 9
	// patience is the maximum number of rounds to wait for this. Some clusters never
	// settle: a guest whose start always fails is moved forever.
	patience = 60
)

// protectedEntry checks that certain things never happen in a cluster.
type protectedEntry struct {
	*Cluster
	cut   map[string]bool   // nodes without a network that may still run guests
	home  map[ha.SID]string // node of each guest at the last check
	wrong []error
}

func (g *protectedEntry) complain(format string, args ...any) {
	g.wrong = append(g.wrong, fmt.Errorf("at %d: "+format, append([]any{g.now}, args...)...))
}

var (
	switched   = regexp.MustCompile(`^execute (power|network) (\S+) (on|off)$`)
	fencedLine = regexp.MustCompile(`^fencing: acknowledged - got agent lock for node '(\S+)'$`)
)

// line follows the log and checks the cluster after every line, to see guests that move
// within a round.
func (g *protectedEntry) line(l Line) {
	if g.Cluster == nil {
		return
	}
	g.look()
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

func (g *protectedEntry) runsOn(node string) []ha.SID {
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

// look checks what must always be true.
func (g *protectedEntry) look() {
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

// lookAtTheEnd checks what must be true after everything was repaired.
func (g *protectedEntry) lookAtTheEnd() {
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

// The checks must detect the errors that it is meant for.
func TestRandomTesterNoticesFaults(t *testing.T) {
	for name, test := range map[string]struct {
		harm func(g *protectedEntry)
		want string
	}{
		"nothing":        {func(*protectedEntry) {}, ""},
		"a second start": {func(g *protectedEntry) { g.nodes["node3"].running["vm:101"] = true }, "vm:101 runs on [node1 node3]"},
		"a stolen guest": {func(g *protectedEntry) {
			g.line(Line{Text: "execute network node1 off"})
			g.cfs.guests["vm:101"].Node = "node2"
		}, "vm:101 is taken from node1, which is cut off and was not seen dead"},
		"a guest of a node that was reset": {func(g *protectedEntry) {
			g.line(Line{Text: "execute network node1 off"})
			g.line(Line{From: "watchdog", Text: "execute power node1 off"})
			g.cfs.guests["vm:101"].Node = "node2"
			g.nodes["node1"].running, g.nodes["node2"].running = nil, map[ha.SID]bool{"vm:101": true}
		}, ""},
		"a lock that proves nothing": {func(g *protectedEntry) {
			g.line(Line{From: "node2/crm", Text: "fencing: acknowledged - got agent lock for node 'node1'"})
		}, "node2/crm has the lock of node1, which still runs [vm:101]"},
		"a lost guest":     {func(g *protectedEntry) { g.nodes["node1"].running["vm:101"] = false }, "vm:101 is wanted, but"},
		"a guest at large": {func(g *protectedEntry) { g.nodes["node2"].running["vm:102"] = true }, "vm:102 is not wanted, but"},
		"a node away":      {func(g *protectedEntry) { g.cfs.manager.NodeStatus["node2"] = ha.NodeUnknown }, "node2 is healed, but"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newRunningLab(t, dir{fileServices: `{"vm:101": {"node": "node1", "state": "started"},
				"vm:102": {"node": "node2", "state": "stopped"}}`})
			g := &protectedEntry{Cluster: l.Cluster, cut: map[string]bool{}}
			g.look()
			test.harm(g)
			g.look()
			g.lookAtTheEnd()
			if test.want == "" {
				require.Empty(t, g.wrong)
			} else {
				require.ErrorContains(t, errors.Join(g.wrong...), test.want)
			}
		})
	}
}
