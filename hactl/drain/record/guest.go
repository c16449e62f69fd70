package record

import (
	"encoding/json"
	"slices"

	"pveha/internal/ha"
)

// GuestState is what the run is doing with a guest. It says nothing of the direction, which follows from the phase.
type GuestState string

// The states.
const (
	Up       GuestState = "up"       // it runs and is ready, on the node or on its target
	Moving   GuestState = "moving"   // it is being moved, and is to run afterwards
	Arrived  GuestState = "arrived"  // it has been migrated live, and has not been found ready since
	Stopping GuestState = "stopping" // it is being shut down
	Ignored  GuestState = "ignored"  // the same, but HA ignores it meanwhile, because it would use force
	Stopped  GuestState = "stopped"  // it is shut down until the node returns
	Down     GuestState = "down"     // it is down for a move, or a move has left it down; the run starts it
	Starting GuestState = "starting" // it is being started
	Booting  GuestState = "booting"  // it has been started, and has not been found ready since
	Excused  GuestState = "excused"  // it need not run, because somebody else has stopped it or has accepted that it is down
	Released GuestState = "released" // the run has nothing more to do for it; this state is not stored
)

// transitions has the states that can follow each state. From any state, a guest can also be excused or released.
var transitions = map[GuestState][]GuestState{
	Up:       {Moving, Stopping, Ignored, Stopped, Down},
	Moving:   {Arrived, Booting, Up, Down},
	Arrived:  {Up, Moving, Down},
	Stopping: {Stopped, Down, Up},
	Ignored:  {Stopped, Down, Up},
	Stopped:  {Starting, Booting},
	Down:     {Starting, Booting},
	Starting: {Booting, Stopped, Down},
	Booting:  {Up, Moving, Stopped, Down},
	Excused:  {Up},
}

// Precedes reports whether a guest may go from this state to another.
func (s GuestState) Precedes(next GuestState) bool {
	return next == Excused || next == Released || slices.Contains(transitions[s], next)
}

// Is reports whether the state is one of several.
func (s GuestState) Is(states ...GuestState) bool { return slices.Contains(states, s) }

// Guest is a guest that was running on the node.
type Guest struct {
	SID ha.SID `json:"sid"`
	// Mark tells the guest from a later one with the same ID.
	Mark    string `json:"mark,omitempty"`
	Managed bool   `json:"ha,omitempty"`
	// Target is the node to which it is moved. For a guest in HA it is "" until it runs where the master has moved it.
	Target string     `json:"target,omitempty"`
	State  GuestState `json:"state,omitempty"`

	// DefaultState means that the HA entry had no state before the guest was stopped, so its start removes it again.
	DefaultState bool `json:"default_state,omitempty"`
	// Commanded means that it has left by a command, so that the end of the maintenance does not bring it back.
	Commanded bool `json:"commanded,omitempty"`
	// Agent means that its guest agent answered before the drain, and Healthy that it passed the check of a health policy.
	Agent   bool `json:"agent,omitempty"`
	Healthy bool `json:"healthy,omitempty"`
}

// storedGuest is the stored form of a guest. Releases before 0.22 know its state only as a set of flags, so those are always
// written. The key "state" is added where the flags do not tell it.
type storedGuest struct {
	plainGuest
	Stopped   bool `json:"stopped,omitempty"`
	Ignored   bool `json:"ignored,omitempty"`
	InTransit bool `json:"in_transit,omitempty"`
	Excused   bool `json:"excused,omitempty"`
	Unready   bool `json:"unready,omitempty"`
	Booted    bool `json:"booted,omitempty"`
}

// plainGuest is Guest without its methods.
type plainGuest Guest

func (g storedGuest) flaggedState() GuestState {
	switch {
	case g.Ignored:
		return Ignored
	case g.Excused:
		return Excused
	case g.Stopped:
		return Stopped
	case g.InTransit:
		return Moving
	case g.Unready && g.Booted:
		return Booting
	case g.Unready:
		return Arrived
	}
	return Up
}

// MarshalJSON implements [json.Marshaler].
func (g Guest) MarshalJSON() ([]byte, error) {
	needsStart := g.State.Is(Stopping, Down, Starting)
	stored := storedGuest{
		plainGuest: plainGuest(g),
		Stopped:    g.State == Stopped || needsStart && g.Managed,
		InTransit:  (g.State == Moving || needsStart) && !g.Managed,
		Ignored:    g.State == Ignored,
		Excused:    g.State == Excused,
		Unready:    g.State.Is(Arrived, Booting),
		Booted:     g.State == Booting,
	}
	if stored.flaggedState() == g.State {
		stored.State = ""
	}
	return json.Marshal(stored)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (g *Guest) UnmarshalJSON(data []byte) error {
	var stored storedGuest
	err := json.Unmarshal(data, &stored)
	*g = Guest(stored.plainGuest)
	if transitions[g.State] == nil {
		g.State = stored.flaggedState()
	}
	return err
}
