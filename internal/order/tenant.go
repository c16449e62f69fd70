package order

import (
	"cmp"

	"pveha/internal/ha"
)

// defaultAllowance is the allowance of a guest that no policy names, in seconds.
const defaultAllowance = 300

// TenantSets reports whether the setting "startup" of a guest may be that of a tenant. For a VM it takes
// Sys.Modify on "/" (qemu-server, API2/Qemu.pm), for a container only VM.Config.Options on it (pve-container, LXC.pm).
func TenantSets(sid ha.SID) bool { return sid.Type() == "ct" }

// Allowance returns for how long an administrator lets a guest of the plan delay others, in seconds: the
// longest timeout of its policy and of the guests that name it.
func (p *Plan) Allowance(sid ha.SID) ha.Seconds {
	s := p.steps[sid]
	longest := s.Timeout
	for _, other := range s.dependents {
		longest = max(longest, p.steps[other].Timeout)
	}
	return cmp.Or(longest, defaultAllowance)
}

// limitTimes cuts the times of a guest down to what an administrator has allowed.
func (p *Plan) limitTimes(sid ha.SID) {
	s := p.steps[sid]
	s.Up = min(s.Up, MaxWait)
	if !TenantSets(sid) {
		return
	}
	allowed := p.Allowance(sid)
	s.Up = min(s.Up, allowed)
	if s.Down != nil {
		s.Down = new(min(*s.Down, max(allowed, ha.DefaultStopTimeout)))
	}
}
