package crm

import (
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// fakePolicies are the policy file and the configurations of guests, as text.
type fakePolicies struct {
	policyFile   string
	guestConfigs map[ha.SID]string
	spreadReads  int

	steering      ha.Steering
	steeringErr   error
	steeringReads int
}

func (f *fake) Policies() *policy.Applied {
	if f.policyFile == "" {
		return &policy.Applied{}
	}
	file, _ := hacfg.ParsePolicies("policies", []byte(f.policyFile))
	services, _, _ := f.Services()
	return policy.Apply(file, policy.Cluster{Services: services, Traits: f.Traits})
}

func (f *fake) SpreadGroups() map[string][]ha.SID {
	f.spreadReads++
	return f.Policies().SpreadGroups
}

func (f *fakePolicies) Traits(sid ha.SID) guest.Traits {
	return guest.ParseTraits([]byte(f.guestConfigs[sid]))
}

func (f *fakePolicies) Steering() (ha.Steering, error) {
	f.steeringReads++
	return f.steering, f.steeringErr
}
