package ha

// FenceRecord says what the fence devices of a node are doing, or what they did last. It informs
// the administrator, and lets a node that has just booted detect a fencing loop. No master takes it
// as a fencing confirmation.
type FenceRecord struct {
	By     string    `json:"by"` // node that runs the fence agents
	Device string    `json:"device"`
	Error  string    `json:"error,omitempty"` // the last error, with passwords removed
	Step   FenceStep `json:"step"`
	Time   Epoch     `json:"time"` // begin of the step, by the wall clock
}

// FenceStep is a step of fencing by device, or its result.
type FenceStep string

// The steps, and then the results.
const (
	FenceAsking       FenceStep = "asking for the power state"
	FenceSwitchingOff FenceStep = "switching off"
	FenceConfirming   FenceStep = "confirming off"
	FenceSwitchingOn  FenceStep = "switching on"

	FenceOff         FenceStep = "confirmed off"
	FenceOnAgain     FenceStep = "switched on again"
	FenceFailed      FenceStep = "failed"
	FenceInterrupted FenceStep = "interrupted"
	FenceSuspended   FenceStep = "suspended" // only in the history
)

// UnderWay reports whether a fence agent runs in this step.
func (s FenceStep) UnderWay() bool {
	return s == FenceAsking || s == FenceSwitchingOff || s == FenceConfirming || s == FenceSwitchingOn
}
