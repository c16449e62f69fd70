package ha

// Stage is how far a guest with an order policy is on its way up or down.
type Stage string

// The stages.
const (
	StageWaiting  Stage = "waiting"  // its start or its stop waits for another guest
	StageStarting Stage = "starting" // it is to run, and does not
	StageStopping Stage = "stopping" // it is to stop, and has not; no LRM publishes that
	StagePause    Stage = "pause"    // it runs, and its "up" is not over
	StageAgent    Stage = "agent"    // it runs, and its agent has not answered yet
)

// Turn is what an LRM publishes about a guest that others wait for, or that waits itself. A guest that
// is ready has none. The fields are sorted by their keys.
type Turn struct {
	For   SID   `json:"for,omitempty"` // with StageWaiting: one of the guests that it waits for
	Stage Stage `json:"stage"`
}
