package invariants

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
)

const (
	// finalCheckTime is how long before the end of a run a guest may come to harm without the driver's seeing it.
	finalCheckTime = 10 * time.Second
	// clockTolerance is by how much the clock of a reader may be ahead of the driver's, according to the manual.
	clockTolerance = 30 * time.Second
)

// storedRun is what the audit reads of the record of a run.
type storedRun struct {
	ID      string   `json:"id"`
	State   string   `json:"state"`
	Online  []string `json:"online"`
	Options struct {
		Accept []string `json:"accept"`
	} `json:"options"`
	Driver struct {
		Term int   `json:"term"`
		Seen int64 `json:"seen"`
	} `json:"driver"`
	Waiting []string `json:"waiting"` // the reasons of a halt
	Turn    struct {
		Node  string `json:"node"`
		Phase string `json:"phase"`
	} `json:"turn"`
	Updated []storedBoot `json:"updated"`
}

// storedBoot is the boot in which a run has seen an updated node.
type storedBoot struct {
	Node string `json:"node"`
	ID   string `json:"boot"`
}

// driverTerm is the time from one command that starts a driver until the next.
type driverTerm struct {
	run    string
	number int
}

// runAudit checks [NoGuestWorseOff] and [HaltHolds].
type runAudit struct {
	run   storedRun // as it was written last
	began time.Duration
	// moved has the guests that ran on a node when its drain began, with that node.
	moved map[ha.SID]string
	// crashed has those whose migration has crashed them in this term, and when.
	crashed  map[ha.SID]time.Duration
	requests *hacfg.Resources
	terms    map[*cluster.Node]driverTerm // in which the driver of each node has written last
	halted   map[driverTerm]time.Duration // when each was first shown as halted
	updates  updateAudit
	// mixedUntil is until when a driver may have to allow for a Perl daemon.
	mixedUntil time.Duration
}

// followRun is called for each file that is written.
func (a *Audit) followRun(p *cluster.Process, name string, data []byte) {
	r := &a.reboots.runAudit
	if name == store.ResourcesFile && a.c.DrainUnit != nil {
		a.noteRequests(p, data)
	}
	var run storedRun
	if name != store.DrainFile && name != store.LastDrainFile || json.Unmarshal(data, &run) != nil {
		return
	}
	before := r.run
	r.run = run
	lazymap.Set(&r.terms, p.Host, driverTerm{run.ID, run.Driver.Term})
	if run.State == "halted" {
		r.updates.noteHalt(strings.Join(run.Waiting, "\n"))
	}
	switch {
	case run.ID != before.ID:
		r.updates = updateAudit{}
		r.began, r.moved, r.crashed = a.c.Loop.Now(), nil, nil
	case run.Driver.Term != before.Driver.Term:
		r.crashed = nil
	case run.Turn.Phase == "drain" && before.Turn.Phase == "check":
		for sid, g := range a.c.ByName[run.Turn.Node].Guests {
			if a.c.Loop.Now()-g.Since > finalCheckTime && g.Node.HasConfig(sid) && !r.isUnwanted(sid) {
				lazymap.Set(&r.moved, sid, run.Turn.Node)
			}
		}
	case run.State == "done":
		a.checkEndOfRun(p.Host)
	}
}

// noteRequests forgets the guests that the administrator stops.
func (a *Audit) noteRequests(p *cluster.Process, data []byte) {
	r, byDriver := &a.reboots.runAudit, p.Name == cluster.NameDrain
	managed := slices.DeleteFunc(slices.Sorted(maps.Keys(a.homes)), func(sid ha.SID) bool { return !r.isManaged(sid) })
	wanted := slices.DeleteFunc(slices.Collect(maps.Keys(r.moved)), r.isUnwanted)
	r.requests, _ = hacfg.ParseResources(store.ResourcesFile, data) // I7 checks the file
	for _, sid := range wanted {
		if r.isUnwanted(sid) && !byDriver {
			delete(r.moved, sid)
		}
	}
	if byDriver {
		a.checkStaysInHA(managed)
	}
}

// PowersOff implements [cluster.Observer].
func (a *Audit) PowersOff(sid ha.SID) { delete(a.reboots.moved, sid) }

func (r *runAudit) isUnwanted(sid ha.SID) bool {
	if r.requests == nil || r.requests.ByID[sid] == nil {
		return false
	}
	return slices.Contains([]ha.RequestState{ha.RequestStopped, ha.RequestDisabled}, r.requests.ByID[sid].State)
}

// MigrationCrashed implements [cluster.Observer].
func (a *Audit) MigrationCrashed(sid ha.SID) {
	if r := &a.reboots.runAudit; r.run.State == "running" && r.moved[sid] == r.run.Turn.Node {
		lazymap.Set(&r.crashed, sid, a.c.Loop.Now())
	}
}

// checkEndOfRun checks the guests that a run has moved or shut down.
func (a *Audit) checkEndOfRun(driver *cluster.Node) {
	r := &a.reboots.runAudit
	writeTime := max(0, driver.Clocks.Wall().Sub(time.Unix(r.run.Driver.Seen, 0)))
	seenUntil := a.c.Loop.Now() - writeTime - finalCheckTime
	accepts := func(prefix string) bool {
		return slices.ContainsFunc(r.run.Options.Accept, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	for _, sid := range slices.Sorted(maps.Keys(r.moved)) {
		if at, hasCrashed := r.crashed[sid]; hasCrashed && at < seenUntil {
			a.violated(NoGuestWorseOff, "the run is done, and has not halted when %s crashed in its migration at %.0f", sid, at.Seconds())
		}
		ranLately := slices.ContainsFunc(a.c.Nodes, func(n *cluster.Node) bool { return n.Guests[sid] != nil || n.Ended[sid] >= seenUntil })
		for _, name := range a.c.FilesOn(sid) {
			link := a.c.ByName[name].Partial.Link
			lostLink := link.Lasts(a.c.Loop.Now()) && link.Began > r.began+finalCheckTime && link.Began < seenUntil
			switch {
			case accepts("silent:" + name):
			case !ranLately && !accepts("down:"+string(sid)):
				a.violated(NoGuestWorseOff, "the run is done, and %s, which ran on %s, is down", sid, r.moved[sid])
			case lostLink && !accepts("link:"+name+":"):
				a.violated(NoGuestWorseOff, "the run is done, and %s has no network on %s", sid, name)
			}
		}
	}
}

// NoteShownAsHalted is called when a node has shown a run as halted.
func (a *Audit) NoteShownAsHalted(reader, driver *cluster.Node, run string, number int) {
	r := &a.reboots.runAudit
	_, isKnown := r.halted[driverTerm{run, number}]
	clocksAgree := reader.Clocks.Wall().Sub(driver.Clocks.Wall()) <= clockTolerance
	if !isKnown && clocksAgree {
		lazymap.Set(&r.halted, driverTerm{run, number}, a.c.Loop.Now())
	}
}

func (a *Audit) checkNotHalted(driver, target *cluster.Node) {
	r := &a.reboots.runAudit
	if at, wasShown := r.halted[r.terms[driver]]; wasShown {
		a.violated(HaltHolds, "%s is updated by a run that was shown as halted at %.0f, and has not been resumed", target.Name, at.Seconds())
	}
}
