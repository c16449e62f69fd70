package storm

import (
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// advice makes calls that only policies and preferences need. No process is interrupted in them, so
// that a kept history meets each of its faults at the call for which it was found.
func advice[T any](p *process, calls func() T) T {
	was := p.advised
	p.advised = true
	defer func() { p.advised = was }()
	return calls()
}

// Policies implements [policy.Source].
func (e crmEnv) Policies() *policy.Applied { return advice(e.process, e.CRM.Policies) }

// Traits implements [policy.Source].
func (e crmEnv) Traits(sid ha.SID) guest.Traits {
	return advice(e.process, func() guest.Traits { return e.CRM.Traits(sid) })
}

// Policies implements [policy.Source].
func (e lrmEnv) Policies() *policy.Applied { return advice(e.process, e.LRM.Policies) }

// Traits implements [policy.Source].
func (e lrmEnv) Traits(sid ha.SID) guest.Traits {
	return advice(e.process, func() guest.Traits { return e.LRM.Traits(sid) })
}
