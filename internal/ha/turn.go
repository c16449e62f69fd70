package ha

// Stage is the progress of starting or stopping a guest that has an order policy.
type Stage string

// The stages.
const (
	StageWaiting  Stage = "waiting"  // its start or its stop waits for another guest
	StageStarting Stage = "starting" // it should run but is not running yet
	StageStopping Stage = "stopping" // it should stop but still runs; never published by an LRM
	StagePause    Stage = "pause"    // it runs, and its "up" delay has not elapsed
	StageAgent    Stage = "agent"    // it runs, and its agent has not answered yet
)

// Turn is what an LRM publishes about a guest that others wait for, or that waits itself. A guest that
// is ready has none. The fields are sorted by their keys.
type Turn struct {
	For   SID   `json:"for,omitempty"` // with StageWaiting: one of the guests that it waits for
	Stage Stage `json:"stage"`
}
