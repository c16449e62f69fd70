package fuzz

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

var somePolicies = []string{
	"order: shop\n\tafter vm:100@0123abcd\n\tready agent\n\tservices vm:101,ct:200\n\nhealth: alive\n\tcommand date +%s\n\ttag db\n\n",
	"\ufeff# mine\r\nretry: again\r\n\tall\r\n\tpause 20\r\n\r\nprobe: newer\r\n\tport 80\r\n",
	"order: aa\n\tservices vm:100\n\tafter vm:101\norder: bb\n\tall 1\n \norder: bb\n\tafter vm:100\n\ttag db\n\tnewer 1",
}

// usable returns the settings of the policies that are applied.
func usable(file *hacfg.Policies) map[string]string {
	all := map[string]string{}
	for _, p := range file.List {
		if _, why := p.Unusable(); why == nil && !p.Disabled {
			all[p.ID] = fmt.Sprint(p.Type, p.Scope(), p.Settings())
		}
	}
	return all
}

// Any file can be applied, means the same when it is written again, and applies to no more services
// after one is taken out.
func FuzzPolicies(f *testing.F) {
	for _, text := range somePolicies {
		f.Add([]byte(text))
	}
	cluster := policy.Cluster{
		Services: map[ha.SID]ha.ServiceConfig{"vm:100": {}, "vm:101": {}, "ct:200": {}}, RegisteredTags: []string{"db"},
		Traits: func(ha.SID) guest.Traits { return guest.Traits{Mark: "0123abcd", Tags: []string{"db"}} },
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		file := parsed(t, raw, hacfg.ParsePolicies)
		before := policy.Apply(file, cluster)
		before.Review(file, cluster)
		written, err := file.Write()
		require.NoError(t, err)
		if file.Source != "" {
			require.Equal(t, strings.TrimSuffix(string(raw), "\n"), strings.TrimSuffix(string(written), "\n"))
		}
		require.Equal(t, usable(file), usable(parsed(t, written, hacfg.ParsePolicies)))

		file.Purge("vm:100")
		if written, err = file.Write(); err != nil {
			return // sections run into each other
		}
		for id, members := range policy.Apply(parsed(t, written, hacfg.ParsePolicies), cluster).Members {
			require.Subset(t, before.Members[id], members, id)
		}
	})
}

// A command and a comment are read as they were given or are refused, and change nothing else.
func FuzzPolicyText(f *testing.F) {
	for _, text := range []string{`sh -c "date +%s" | grep -q '%41é'`, "a\n\tall 1", "0", " # \r", "\xff\x85"} {
		f.Add(text, []byte(somePolicies[1]))
	}
	f.Fuzz(func(t *testing.T, text string, raw []byte) {
		file := parsed(t, raw, hacfg.ParsePolicies)
		others := usable(file)
		if file.Add("added", hacfg.HealthPolicy, map[string]string{"tag": "db", "command": text, "comment": text}) != nil {
			return
		}
		written, err := file.Write()
		require.NoError(t, err)
		again := parsed(t, written, hacfg.ParsePolicies)
		require.Equal(t, strings.Trim(text, " \t\n\v\f\r"), again.Lookup("added").Command)
		require.True(t, again.Remove("added"))
		require.Equal(t, others, usable(again))
	})
}

// What follows the main section changes no trait, and every mark can stand in a policy.
func FuzzTraits(f *testing.F) {
	f.Add([]byte("agent: 1\nsmbios1: uuid=1\nstartup: order=1,up=2\ntags: a;b\n[old]\nagent: 0\n"))
	f.Add([]byte("net0: name=eth0,hwaddr=BC:24:11:00:00:02\r\nstartup: 99999999999,down=\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var traits guest.Traits
		bounded(t, raw, func() { traits = guest.ParseTraits(raw) })
		require.Equal(t, traits, guest.ParseTraits([]byte(string(raw)+"\n[PENDING]\nagent: 1\nsmbios1: uuid=2\nstartup: 7\ntags: c\n")))
		require.GreaterOrEqual(t, min(traits.Startup.Rank(), int(traits.Startup.Up)), 0)
		named := hacfg.Named{SID: "vm:100", Mark: traits.Mark}
		require.NoError(t, (&hacfg.Policies{}).Add("added", hacfg.RetryPolicy, map[string]string{"services": named.String()}))
	})
}
