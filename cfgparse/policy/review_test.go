package policy_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

func TestHealthPolicyThatCanDoNothing(t *testing.T) {
	c := policy.Cluster{
		Services: map[ha.SID]ha.ServiceConfig{"vm:1": {}, "ct:2": {}, "unit:a.service": {MaxRelocate: 1}, "ip:192.0.2.1/24%eth0": {}},
		Traits:   func(ha.SID) guest.Traits { return guest.Traits{} },
	}
	for lines, want := range map[string]policy.NoteKind{
		"unit:a.service":                               policy.Futile,
		"ip:192.0.2.1/24%eth0\n\ttcp 80":               policy.Futile,
		"vm:1,ct:2\n\thttp http://a/":                  policy.Futile,
		"ct:2\n\tmax-crashes 2":                        policy.Futile,
		"unit:a.service\n\tmax-crashes 0":              "",
		"unit:a.service\n\ttcp [::1]:80\n\tsilence 5":  "",
		"unit:a.service\n\thttp https://a:8/b%20c?d=e": "",
		"unit:a.service\n\ttcp 65536":                  policy.Unusable,
		"unit:a.service\n\thttp a/":                    policy.Unusable,
		"vm:1\n\tsilence 119":                          policy.Unusable,
	} {
		file, _ := hacfg.ParsePolicies("", []byte("health: it\n\tservices "+lines+"\n"))
		a := policy.Apply(file, c)
		var got policy.NoteKind
		for _, n := range slices.Concat(a.Notes, a.Review(file, c)) {
			got = n.Kind
		}
		require.Equal(t, want, got, lines)
	}
}
