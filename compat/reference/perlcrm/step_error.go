package perlcrm

import (
	"fmt"
	"time"

	"pveha/crm/retry"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// A service leaves the state error by itself only towards a start on the node that it has. That is
// harmless if the guest runs there after all, and the service is unguarded until its LRM has answered.
//
// The result of a start is no proof that the guest is stopped: an LRM also reports a failure when it has
// lost its workers or could not load the API. And a person may have started the guest since. So every try
// takes a report of pvestatd.

// retryPolicy returns the policy of the service, and notes it among the inputs. A replay goes by the note.
func (s *service) retryPolicy() retry.Policy {
	if s.replayed || !s.native() {
		return s.inputs.Retry[s.sid]
	}
	if s.policies == nil {
		s.policies = s.env.Policies()
	}
	p := s.policies.Retry[s.sid]
	if p == nil {
		return retry.Policy{}
	}
	note(&s.inputs.Retry, s.sid, retry.Policy{ID: p.ID, Pause: p.Pause, MaxPause: p.MaxPause, Tries: p.Tries})
	return s.inputs.Retry[s.sid]
}

func (s *service) retryCase() retry.Case {
	stop := len(s.Cmd) > 0 && s.Cmd[0] == taskStop
	return retry.Case{
		Policy: s.retryPolicy(), Record: s.Retry, Now: s.now(),
		Wanted: s.config.State == ha.RequestStarted && !stop, Armed: s.status.Disarm == nil, AtHome: s.config.Node == s.Node,
		NodeReady: s.nodes.Online(s.Node) && s.modes[s.Node] == ha.ModeActive && !s.silent(s.Node) || s.recoverable(),
	}
}

// recoverable reports whether the guest is known to be stopped on a node that is lost. A try then leads to
// its recovery.
func (s *service) recoverable() bool {
	return s.lockProves(s.ServiceStatus) && !s.nodes.Operational(s.Node) && s.modes[s.Node] != ha.ModeRestart
}

// startsFailed ends a service in state error whose last start has failed, with the record of that if it
// has a policy.
func (s *service) startsFailed() error {
	recorded := s.State == ha.Started && s.result.ExitCode == ha.ExitError && s.retryPolicy() != retry.Policy{}
	if err := s.move(ha.Error); err != nil || !recorded {
		return err
	}
	s.Retry.Failed = s.now()
	if c := s.retryCase(); c.Obstacle() == retry.Exhausted {
		s.remarkRetry(ha.LevelErr, "stays in state error: it has had its %s", tries(c.Record.Tries))
	} else {
		s.remarkRetry(ha.LevelInfo, "is tried again in %v", seconds(c.Due()-c.Now))
	}
	return nil
}

// ageRetry keeps the record of the tries up to date.
func (s *service) ageRetry() {
	if s.Retry != (ha.Retry{}) {
		s.Retry = retry.Aged(s.Retry, s.State == ha.Started && s.Running, s.now())
	}
}

// tryAgain starts a service in state error when its policy says so.
func (s *service) tryAgain() error {
	if s.Retry.Failed == 0 {
		return nil
	}
	c := s.retryCase()
	if c.Obstacle() != retry.None {
		return nil
	}
	if why := s.unrest(); why != "" {
		if c.Now-c.Due() >= reportTime && s.isNews(why) {
			s.remarkRetry(ha.LevelInfo, "is not tried again while %s", why)
		}
		return nil
	}
	s.Retry.Tries++
	s.remarkRetry(ha.LevelInfo, "leaves the state error for try %d", s.Retry.Tries)
	s.FailedNodes = nil
	return s.move(ha.RequestStart, onNode(s.Node))
}

// reportTime is how long the report of pvestatd may take without a word, in seconds.
const reportTime = 20

// unrest returns why the guest is not known to be stopped, and notes among the inputs if it is.
func (s *service) unrest() (why string) {
	switch {
	case s.recoverable():
	case !s.replayed:
		why = s.advisor().Unrest(s.sid, s.Node, s.Retry.Failed)
	case !s.inputs.AtRest[s.sid]:
		why = "it may run"
	}
	if why == "" && !s.replayed {
		note(&s.inputs.AtRest, s.sid, true)
	}
	return why
}

func (s *service) remarkRetry(level ha.Level, format string, args ...any) {
	text, policy := fmt.Sprintf(format, args...), s.retryPolicy().ID
	s.log(level, "retry policy '%s': service '%s' %s", policy, s.sid, text)
	s.Record.Remark(s.sid, history.Remark{Subject: history.SubjectRetry, Policy: policy, Text: fmt.Sprintf("%s %s", s.sid, text)})
}

func seconds(n ha.Epoch) time.Duration { return time.Duration(n) * time.Second }

func tries(n int) string {
	if n == 1 {
		return "one try"
	}
	return fmt.Sprintf("%d tries", n)
}
