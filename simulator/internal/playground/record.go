package playground

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/crm/rationale"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	recorded "pveha/internal/history"
	"pveha/simulator"
	"pveha/simulator/internal/recording"
)

// Record is the history of a real cluster, which the page shows beside the session.
type Record struct {
	name      string
	recording *recording.Recording
	view      []byte // a recordView encoded as JSON
}

// recordView is the form in which a record is sent to a page.
type recordView struct {
	Name   string          `json:"name"`
	Frames []*Frame        `json:"frames"`
	Times  []recorded.Time `json:"times"` // of the frames
	Lines  []timeline.Line `json:"lines"`
	Notes  []string        `json:"notes"`
}

// maxDamage is the maximum number of unreadable parts that the page lists.
const maxDamage = 3

const (
	assumed    = "the sizes and loads of guests and nodes are assumed"
	timeLayout = "2006-01-02 15:04:05 MST"
)

// OpenRecord reads a file from 'ha-manager history --export'.
func OpenRecord(path string) (*Record, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n, err := recording.Read(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	r := &Record{name: filepath.Base(path), recording: n}
	// Drop the lines whose time cannot be encoded as JSON. No real clock produced such a time.
	v := recordView{Name: r.name, Lines: slices.DeleteFunc(slices.Clone(n.Lines), func(l timeline.Line) bool { return !possible(l) })}
	seen := v.addFrames(n)
	if len(n.Damage) > 0 {
		places := strings.Join(n.Damage[:min(len(n.Damage), maxDamage)], "; ")
		if more := len(n.Damage) - maxDamage; more > 0 {
			places += fmt.Sprintf("; %d more", more)
		}
		v.Notes = append(v.Notes, fmt.Sprintf("Parts are missing (%s). The timeline shows the gaps.", places))
	}
	if !seen {
		v.Notes = append(v.Notes, "It has no status that a node with quorum has recorded, so there is only the timeline.")
	}
	r.view = encode(v)
	return r, nil
}

func possible(l timeline.Line) bool {
	_, timeErr := l.Time.MarshalJSON()
	_, untilErr := l.Until.MarshalJSON()
	return timeErr == nil && untilErr == nil
}

// addFrames adds a frame for each change and one for the end. It reports whether any frame lies
// outside a gap.
func (v *recordView) addFrames(n *recording.Recording) (seen bool) {
	now := state{last: &Frame{}, nodes: map[string]simulator.NodeDetail{}, guests: map[ha.SID]simulator.GuestDetail{}}
	for m := range n.Moments() {
		d := m.Detail()
		f := &Frame{At: d.Now, End: d.Now, Nodes: d.Nodes, Guests: d.Guests, State: &ClusterView{ClusterDetail: d.Cluster}}
		rules, groups := m.Config()
		f.State.Rules, f.State.Groups, f.State.Problems = viewConfig(rules, groups, nodeNames(d.Nodes))
		seen = seen || d.Cluster.Quorate
		if !d.Cluster.Quorate {
			for _, sid := range slices.Sorted(maps.Keys(now.guests)) {
				f.Guests = append(f.Guests, simulator.GuestDetail{SID: sid, State: recording.Unrecorded})
			}
		}
		now.reduce(f)
		if !f.quiet() {
			v.Frames, v.Times = append(v.Frames, f), append(v.Times, m.Time)
		}
	}
	if v.Times[len(v.Times)-1] < n.Until {
		end := ha.Epoch(n.Until.Time().Unix())
		v.Frames, v.Times = append(v.Frames, &Frame{At: end, End: end}), append(v.Times, n.Until)
	}
	return seen
}

// startOf returns the initial scenario for a session that begins at a moment, and notes on what had
// to be assumed.
func (r *Record) startOf(m recording.Moment) (Files, []string, error) {
	copies, notes, err := m.Copies()
	if err != nil {
		return nil, nil, err
	}
	sizes := r.recording.SizesAt(m.Time)
	figures, then := assumed, sizes.Time.Time().Format(timeLayout)
	switch {
	case sizes.Loads:
		figures = "sizes and loads are those that the master knew at " + then + ", without the load of the nodes themselves"
	case len(sizes.Guests) > 0:
		figures = "sizes are those that the master knew at " + then + ", and loads are assumed"
	}
	if dc, _ := hacfg.ParseDatacenter(liveDatacenter, copies[liveDatacenter]); dc.Fencing.UsesDevices() {
		notes = append(notes, "every node is assumed to have a fence device that works")
	}
	files, more, err := importSized(copies, sizes)
	// Omit the notes about nodes that stay off. The user has chosen those nodes or can see them on
	// the page.
	more = slices.DeleteFunc(more, func(note string) bool { return strings.HasSuffix(note, staysOff) })
	return files, slices.Concat([]string{figures}, notes, more), err
}

// pastExplanation is the explanation for a service at a recorded moment.
type pastExplanation struct {
	*rationale.Explanation
	Assumed  []string        `json:"assumed"`
	LastMove []timeline.Line `json:"last_move"` // the last move up to that moment, with its causes
}

// explain explains why a service was where it was, from the view of a new master of this release.
func (r *Record) explain(at recorded.Time, sid ha.SID) (*pastExplanation, error) {
	m := r.recording.At(at)
	files, notes, err := r.startOf(m)
	if err != nil {
		return nil, err
	}
	scenario, err := simulator.Parse(r.name, files)
	if err != nil {
		return nil, err
	}
	cluster, err := simulator.New(scenario, simulator.Options{})
	if err != nil {
		return nil, err
	}
	env, err := cluster.CRMEnv(cluster.NodeNames()[0])
	if err != nil {
		return nil, err
	}
	e, err := rationale.Explain(pastEnv{env, m}, sid)
	if err != nil {
		return nil, err
	}
	e.Fencing = nil // neither devices nor timeouts are recorded
	reported := slices.DeleteFunc(slices.Clone(r.recording.Lines), func(l timeline.Line) bool { return recorded.At(l.Time) > at || !possible(l) })
	return &pastExplanation{e, notes, timeline.Why(reported, sid)}, nil
}

// pastEnv is a simulated cluster that has not booted, with the members and the LRMs of a moment.
type pastEnv struct {
	crm.Env
	moment recording.Moment
}

func (pastEnv) Quorate() bool { return true }

func (e pastEnv) Members() (map[string]nodestate.Member, error) {
	members := map[string]nodestate.Member{}
	for name, m := range e.moment.View.Nodes {
		members[name] = nodestate.Member{Online: m.Online}
	}
	return members, nil
}

// ReadLRMStatus returns the recorded status with a current timestamp. Timestamps are not recorded,
// so every LRM would otherwise count as silent.
func (e pastEnv) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	status := e.moment.LRM(node)
	status.Timestamp = e.Now() + 1
	return status, nil
}

// Show makes the pages offer a record, and pauses the session. It is called before Run.
func (s *Session) Show(r *Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record, s.clock.Paused = r, true
}

// branch replaces the session with one that begins at a recorded moment, with these nodes up.
func (s *Session) branch(r *Record, at recorded.Time, up []string) error {
	m, err := r.recording.At(at).With(up)
	if err != nil {
		return err
	}
	files, notes, err := r.startOf(m)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tick()
	if err := s.begin(files, nil, 2); err != nil { // the nodes boot in the second round
		return err
	}
	s.notes = []string{fmt.Sprintf("Simulated from %s of %s, with %d of %d nodes up. Their daemons are restarted; %s.",
		at.Time().Format(timeLayout), r.name, len(slices.Compact(slices.Sorted(slices.Values(up)))), len(m.View.Nodes), strings.Join(notes, "; "))}
	s.clock.Paused = false
	s.restart()
	s.poke()
	return nil
}
