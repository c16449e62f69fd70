package storm

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
)

// Result is the result of a history.
type Result struct {
	Violation *Violation // nil if pve-ha-go has violated no invariant
	// Later has the first violation of each other invariant, if the history keeps going.
	Later   []Violation
	Journal []Line
	Time    time.Duration // time that passed in the cluster
	// Recovery has the time from the end of all faults until every wanted guest ran,
	// for each period without faults.
	Recovery []time.Duration
	// PerlFaults has the first violation of each invariant that is blamed on a Perl daemon.
	PerlFaults  []Violation
	Losses      Losses
	Stops       Stops
	Told        Told
	Done        Done
	Evacuations int
	// Events are those of all flight recorders, see [Record].
	Events []history.Event

	placements []Event // see [Cluster.notePlacement]
	calls      []int   // see [cue.distinctCalls]
}

// Run runs a history until its end, or until an invariant breaks.
func Run(h *History) (*Result, error) { return play(h, false) }

// Record is like [Run], and also returns all events that the nodes have recorded.
func Record(h *History) (*Result, error) { return play(h, true) }

func play(h *History, whole bool) (*Result, error) {
	c, err := newCluster(h)
	if err != nil {
		return nil, err
	}
	c.records.whole = whole
	return c.play()
}

func (c *Cluster) play() (*Result, error) {
	defer c.loop.Close()
	h, whole := c.history, c.records.whole
	for _, d := range h.Events {
		do, err := c.event(d)
		if err != nil {
			return nil, err
		}
		c.loop.At(d.At, func() {
			c.note("===", "%s", d)
			do()
		})
	}
	c.loop.After(time.Second, c.everySecond)
	c.loop.After(pollInterval, c.poll)
	c.loop.Run(h.End, func() bool { return c.ended || c.audit.endsRun() })
	if defect := c.loop.Defect(); defect != nil {
		text := fmt.Sprintf("%s: %v\n%s", defect.Process, defect.Value, defect.Stack)
		c.audit.found = slices.Insert(c.audit.found, 0, Violation{NoDefect, c.loop.Now(), text})
	}
	var told Told
	if c.meter == nil {
		told = c.audit.checkHistory()
	}
	if !whole {
		c.records.events = nil
	}
	r := &Result{
		Losses: c.audit.losses, Stops: c.audit.stops.count, Told: told, Done: c.audit.policies.done, Events: c.records.events,
		Journal: c.journal, Time: c.loop.Now(), Recovery: c.audit.recovery.took,
		Evacuations: c.audit.evacuations.count,
		PerlFaults:  c.audit.perlFaults, placements: c.placements, calls: c.cue.distinctCalls(),
	}
	if found := c.audit.found; len(found) > 0 {
		r.Violation, r.Later = &found[0], found[1:]
	}
	return r, nil
}

// Violations returns all violations by pve-ha-go.
func (r *Result) Violations() []Violation {
	if r.Violation == nil {
		return nil
	}
	return append([]Violation{*r.Violation}, r.Later...)
}

// everySecond does the regular checks that no event triggers.
func (c *Cluster) everySecond() {
	changed := false
	for _, n := range c.nodes {
		n.vitals.lookForTrouble()
		n.vitals.lookForDoubt()
		present := presence{n.power && n.emu.Quorate(), n.emu.State(), len(n.emu.Online())}
		changed = changed || present != n.present
		n.present = present
	}
	if changed {
		c.notifier.tell(crmOf)
		c.notifier.tell(lrmOf)
	}
	c.audit.look()
	c.audit.recovery.followRecovery()
	c.closeCalls()
	c.meter.sample()
	c.loop.After(time.Second, c.everySecond)
}

// presence is the state of a node as daemons see it.
type presence struct {
	quorate bool
	files   cfsemu.State
	online  int
}

// fill writes the initial content of the cluster file system.
func (c *Cluster) fill() error {
	n := c.nodes[0].emu
	var resources strings.Builder
	for _, g := range c.history.Guests {
		fmt.Fprintf(&resources, "%s: %s\n\tstate %s\n\n", g.SID.Type(), g.SID.Name(), g.State)
		folder := map[string]string{"vm": "qemu-server", "ct": "lxc"}[g.SID.Type()]
		if err := n.Write("nodes/"+g.Node+"/"+folder+"/"+g.SID.Name()+".conf", []byte("cores: 1\n")); err != nil {
			return fmt.Errorf("guest %s: %w", g.SID, err)
		}
	}
	files := append([]File{{store.ResourcesFile, resources.String()}}, c.history.Files...)
	for _, f := range files {
		if err := n.Write(f.Name, []byte(f.Text)); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
		if f.Name == store.PoliciesFile {
			c.audit.policies.policiesWritten([]byte(f.Text))
		}
	}
	for _, n := range c.nodes {
		if err := n.emu.IPC().SetStatus("kv/version-info", []byte(`{"version":"9.1.6"}`+"\x00")); err != nil {
			return err
		}
	}
	return nil
}
