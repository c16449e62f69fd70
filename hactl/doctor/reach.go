package doctor

// Exception keeps a check from some of the commands that would run it by default.
type Exception struct {
	From Command
	Name string // its mark in the manual
	Why  string
}

// The exceptions.
var (
	setUp = Exception{
		Status, "set-up", "The check judges how the cluster is set up, while `status --check` covers only the current state.",
	}
	pastEvent = Exception{
		Status, "past", "The event is over. A day of WARNING would hide the next warning of `status --check`.",
	}
	prediction = Exception{
		Status, "prediction", "The check predicts a failure. `status --check` has `not-protected` for all those that would leave a {guest} down.",
	}
	costly = Exception{
		Status | Metrics, "costly", "The check examines every {guest}, or probes a storage or the network, which is too much for every 30 seconds.",
	}
	shortWait = Exception{
		Status | Metrics, "short", "A short wait is normal. After five minutes, `guest-down` reports it everywhere.",
	}
	plannedStep = Exception{
		Doctor, "planned", "This is a normal step of a restart, which matters only if a monitoring system sees it last.",
	}
	timeLimited = Exception{
		Doctor, "time limit", "`doctor` has no time limit, and reads the files of all {guests}.",
	}
)

// Commands returns the commands that run the check. Whatever "doctor" warns of is monitored too, unless the row has an exception.
func (c Check) Commands() Command {
	commands := c.By
	if c.By&Doctor != 0 && c.Severity != Note {
		commands |= Status | Metrics
	}
	return commands &^ c.Except.From
}

// AlertName returns the supplied alert that reports the findings of the check, or "".
func (c Check) AlertName() string {
	switch {
	case c.Commands()&Metrics == 0:
		return ""
	case c.Alert != "":
		return "PveHa" + c.Alert
	case c.Severity == Critical:
		return "PveHaCritical"
	}
	return "PveHaWarning"
}
