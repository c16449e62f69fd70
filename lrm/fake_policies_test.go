package lrm_test

import (
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	guestcfg "pveha/internal/guest"
	"pveha/internal/ha"
)

// fakePolicies are the policies and the configurations of guests.
type fakePolicies struct {
	applied      policy.Applied
	guestConfigs map[ha.SID]string
}

// setPolicies applies the text of a policy file to some services.
func (f *fakePolicies) setPolicies(text string, sids ...ha.SID) {
	file, _ := hacfg.ParsePolicies("policies", []byte(text))
	services := map[ha.SID]ha.ServiceConfig{}
	for _, sid := range sids {
		services[sid] = ha.ServiceConfig{}
	}
	f.applied = *policy.Apply(file, policy.Cluster{Services: services, Traits: f.Traits})
}

func (f *fakePolicies) Policies() *policy.Applied { return &f.applied }

func (f *fakePolicies) Traits(sid ha.SID) guestcfg.Traits {
	return guestcfg.ParseTraits([]byte(f.guestConfigs[sid]))
}
