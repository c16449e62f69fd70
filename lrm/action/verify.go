package action

import "pveha/internal/ha"

// StopVerifier is implemented by an [Agent] whose services may still write after they appear to have stopped. No
// command begins or succeeds while that is so. The agent's Migrate must make the same check between the stop and the
// handover.
type StopVerifier interface {
	// VerifyStop describes what remains of a service that has ended or was killed. It returns "" if the service
	// runs normally, or if nothing of it can write any more. It returns even if the storage hangs.
	VerifyStop(sid ha.SID) (remains string, err error)
}

// verifyStop returns the outcome of the command if the stop of its service is unverified, and otherwise nil.
func (x *execution) verifyStop() *Outcome {
	verifier, can := x.agent.(StopVerifier)
	if !can {
		return nil
	}
	switch remains, err := verifier.VerifyStop(x.SID); {
	case err != nil:
		return &Outcome{Code: ha.ExitNotRun, Err: err}
	case remains != "":
		return &Outcome{Code: ha.ExitTryAgain, Remains: remains}
	}
	return nil
}
