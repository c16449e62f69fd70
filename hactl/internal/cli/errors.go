package cli

import (
	"errors"
	"fmt"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Exit statuses. The Perl command fails with 255, or with an error number that an
// earlier system call has left behind. So scripts can only test for 0.
const (
	ExitOK      = 0
	ExitProblem = 1 // new commands only: something needs attention
	ExitFailed  = 255
)

// Failures of the environment.
var (
	// ErrUnreachable: pmxcfs does not answer.
	ErrUnreachable = errors.New("cluster file system does not answer")
	// ErrNotMounted: pmxcfs answers, but is not mounted.
	ErrNotMounted = platform.NewError("pve configuration filesystem ({pmxcfs}) not mounted")
	// ErrNoQuorum: the cluster file system is read-only.
	ErrNoQuorum = errors.New("cluster not ready - no quorum?")
)

// AccessError is ErrUnreachable or ErrNotMounted together with its cause.
type AccessError struct{ Kind, Cause error }

func (e *AccessError) Error() string { return e.Kind.Error() }

func (e *AccessError) Unwrap() []error { return []error{e.Kind, e.Cause} }

// ExitError is the exit status of a command that has printed its problem already.
type ExitError int

func (ExitError) Error() string { return "the command has said what is wrong" }

// ErrorText returns the text of an error with the wording of the Perl command, and with
// one or more line feeds at its end.
func ErrorText(err error) string {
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

// StoreError is the reason why a store other than pmxcfs does not answer. Its text already includes
// advice.
type StoreError struct{ Cause error }

func (e StoreError) Error() string { return e.Cause.Error() }

func (e StoreError) Unwrap() error { return e.Cause }

// WithNextStep adds advice to an error of [Cluster.Access]. It is for calls that need not match the output
// of the Perl command.
func WithNextStep(err error) error {
	if err == nil || errors.As(err, &StoreError{}) {
		return err
	}
	return fmt.Errorf("%w; see 'systemctl status pve-cluster'", downError{err})
}

// downError is an error of [Cluster.Access] in few words.
type downError struct{ cause error }

func (e downError) Unwrap() error { return e.cause }

func (e downError) Error() string {
	if errors.Is(e.cause, ErrNotMounted) {
		return platform.Text("{pmxcfs} is not mounted{ on /etc/pve|}")
	}
	return platform.Text("{pmxcfs} does not answer")
}
