package hactl

import (
	"errors"
	"fmt"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// Exit statuses. The Perl command fails with 255, or with an error number that an
// earlier system call has left behind. So scripts can only test for 0.
const (
	exitOK      = 0
	exitProblem = 1 // new commands only: something needs attention
	exitFailed  = 255
)

// Failures of the environment.
var (
	// ErrUnreachable: pmxcfs does not answer.
	ErrUnreachable = errors.New("cluster file system does not answer")
	// ErrNotMounted: pmxcfs answers, but is not mounted.
	ErrNotMounted = errors.New("pve configuration filesystem (pmxcfs) not mounted")
	// ErrNoQuorum: the cluster file system is read-only.
	ErrNoQuorum = errors.New("cluster not ready - no quorum?")
)

// exitError ends a command that has printed its problem already.
type exitError struct{ status int }

func (e *exitError) Error() string { return "the command has said what is wrong" }

// errorText returns the text of an error with the wording of the Perl command, and with
// one or more line feeds at its end.
func errorText(err error) string {
	text := err.Error()
	var value *cfgparse.ValueError
	if errors.As(err, &value) {
		// The Perl command does not name the property.
		text = strings.TrimSuffix(text, value.Error()) + value.Err.Error()
	}
	var broken *cfgparse.BrokenError
	if errors.As(err, &broken) {
		text = strings.TrimSuffix(text, broken.Error()) + broken.Reason()
	}
	var status *ha.StatusError
	if errors.As(err, &status) && status.Perl != "" {
		text = strings.TrimSuffix(text, status.Error()) + fmt.Sprintf("cannot read %s line %d: %s", status.File, status.Line, status.Perl)
	}
	if !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text
}
