package lrm_test

import (
	"pveha/internal/ha"
	"pveha/lrm/health"
)

// fakeProber is how the guests are inside, and what is told about it.
type fakeProber struct {
	conditions   ha.Conditions
	agentAnswers map[ha.SID]bool

	inside       map[ha.SID]health.Observation // without its request
	examined     []health.Request
	observations []health.Observation
	healthOf     map[string]map[ha.SID]ha.GuestHealth // by node
	healthErr    error
	alerts       []string // their subjects
}

func (f *fakeProber) PollAgent(sid ha.SID) bool { return f.agentAnswers[sid] }

func (f *fakeProber) Examine(requests []health.Request) {
	f.examined = append(f.examined, requests...)
	for _, r := range requests {
		o := f.inside[r.SID]
		o.Request = r
		f.observations = append(f.observations, o)
	}
}

func (f *fakeProber) TakeObservations() []health.Observation {
	all := f.observations
	f.observations = nil
	return all
}

func (f *fakeProber) PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error) {
	return f.healthOf[node], f.healthErr
}

func (f *fakeProber) Alert(subject, _ string) { f.alerts = append(f.alerts, subject) }

func (f *fakeProber) Life(sid ha.SID) (life, task string, err error) {
	return f.inside[sid].Life, f.inside[sid].Hold, nil
}

func (a *agent) Life(sid ha.SID) (life, task string, err error) { return a.w.Life(sid) }

func (f *fakeProber) AlertFencing(subject, text string) { f.Alert(subject, text) }

func (f *fakeProber) Conditions() ha.Conditions { return f.conditions.Clone() }

func (f *fakeProber) Bridges() []string { return nil }
