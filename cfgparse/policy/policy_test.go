package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/order"
)

// lab is a cluster with policies. asked counts the calls for traits.
type lab struct {
	*Applied
	Cluster
	file  *hacfg.Policies
	asked int
}

func applied(t *testing.T, text string) *lab {
	t.Helper()
	traits := map[ha.SID]guest.Traits{
		"vm:1": {Mark: "00000001", Agent: true, Tags: []string{"db", "db", "free"}, Startup: guest.Startup{Order: new(5)}},
		"vm:2": {Mark: "00000002", Tags: []string{"db"}, BadStartup: "x"},
		"ct:3": {Tags: []string{"DB"}},
		"vm:4": {Mark: "00000004", Tags: []string{"db"}},
		"vm:5": {Unread: true},
	}
	l := &lab{Cluster: Cluster{
		Services:       map[ha.SID]ha.ServiceConfig{"vm:1": {}, "vm:2": {}, "ct:3": {}, "vm:4": {State: ha.RequestIgnored}, "vm:5": {}},
		RegisteredTags: []string{"db", "unused"},
	}}
	l.Traits = func(sid ha.SID) guest.Traits {
		l.asked++
		return traits[sid]
	}
	l.file, _ = hacfg.ParsePolicies("f", []byte(strings.NewReplacer("; ", "\n\t", " | ", "\n\n").Replace(text)))
	l.Applied = Apply(l.file, l.Cluster)
	return l
}

func ids(policies map[ha.SID]*hacfg.Policy) map[ha.SID]string {
	all := map[ha.SID]string{}
	for sid, p := range policies {
		all[sid] = p.ID
	}
	return all
}

func texts(notes []Note) (all []string) {
	for _, n := range notes {
		all = append(all, string(n.Kind)+": "+n.Text)
	}
	return all
}

func TestResolve(t *testing.T) {
	t.Run("narrowest policy counts", func(t *testing.T) {
		l := applied(t, "retry: wide; all | retry: off; services ct:3; disable | retry: tagged; tag db | retry: listed; services vm:2,vm:4 | retry: late; services vm:2")
		require.Equal(t, map[ha.SID]string{"vm:1": "tagged", "vm:2": "listed", "ct:3": "wide", "vm:5": "wide"}, ids(l.Retry))
		require.Equal(t, []ha.SID{"vm:1", "vm:2"}, l.Members["tagged"], "not another spelling, which anybody may set")
		require.Equal(t, []ha.SID{"vm:1"}, l.Served(l.file.Lookup("tagged")))
		require.Empty(t, l.Health)
		require.Empty(t, l.Notes)
		require.Zero(t, applied(t, "retry: wide; all | health: one; services vm:1").asked)
	})

	t.Run("what is not applied", func(t *testing.T) {
		l := applied(t, "health: free; tag free | health: newer; all; except vm:1 | health: none | health: named; services vm:1@00000001,vm:2@00000009,ct:3@00000003,vm:5@00000005,vm:6")
		require.Equal(t, map[ha.SID]string{"vm:1": "named"}, ids(l.Health))
		require.Equal(t, []string{
			"unregistered: policy 'free' is not applied: 'free' is not among the registered-tags of datacenter.cfg, so anybody who may edit a guest can set it",
			"unusable: policy 'newer' is not applied: unknown property 'except'",
			"unusable: policy 'none' is not applied: it needs exactly one of 'services', 'tag', 'pool' and 'all'",
			"replaced: policy 'named' names vm:2, but the guest with that ID is another one now, or has another UUID",
			"replaced: policy 'named' names ct:3, but the guest with that ID is another one now, or has another MAC address on net0",
			"missing: policy 'named' names vm:6, which is not an HA resource or has no guest",
		}, texts(l.Notes))
		require.Equal(t, 6, l.Notes[1].Line)
	})

	t.Run("plan has the names of all policies", func(t *testing.T) {
		l := applied(t, "order: wide; all; after vm:1,vm:2,vm:4; ready agent | order: own; services ct:3; after vm:5; timeout 9")
		g, _ := l.Plan.Guest("ct:3")
		require.Equal(t, order.Guest{Ranked: true, Timeout: 9, After: []order.Need{{SID: "vm:1", Agent: true}, {SID: "vm:2"}, {SID: "vm:5"}}}, g)
		require.Equal(t, [][]ha.SID{{"vm:1"}, {"vm:2"}, {"vm:5"}, {"ct:3"}}, l.Plan.Waves())
		require.Empty(t, l.Notes, "'all' does not make vm:1 wait for itself")

		l = applied(t, "order: own; services ct:3; after vm:1")
		g, planned := l.Plan.Guest("vm:1")
		require.True(t, planned)
		require.False(t, g.Ranked)
		require.Equal(t, 5, g.Rank())
	})

	t.Run("each policy of a circle is named", func(t *testing.T) {
		l := applied(t, "order: aa; services vm:1; after vm:2 | order: bb; services vm:2; after vm:1,ct:3 | order: cc; services vm:5; after vm:1")
		require.Equal(t, []string{
			"circle: policy 'aa' is part of a dependency cycle, which is not applied: vm:1, vm:2",
			"circle: policy 'bb' is part of a dependency cycle, which is not applied: vm:1, vm:2",
		}, texts(l.Notes))
		g, _ := l.Plan.Guest("vm:2")
		require.Equal(t, []order.Need{{SID: "ct:3"}}, g.After)
	})
}

func TestReview(t *testing.T) {
	const otherCase = "misspelled: policy 'ss' does not apply to ct:3: the tag there is 'DB', and only 'db' counts. Change the tag of the guest"
	for text, want := range map[string][]string{
		"health: hh; all": {
			"idle: policy 'hh' does not check ct:3: a container needs 'command'",
			"idle: policy 'hh' cannot notice that vm:2 falls silent: without 'agent: 1' only what QEMU reports counts",
		},
		"health: hh; services vm:1@00000001; command true": {"idle: policy 'hh' applies to no container, and 'command' does not run in a VM"},
		"retry: rr; services vm:1,ct:3,vm:4@00000004,vm:5": {
			"idle: policy 'rr' leaves out what HA ignores: vm:4",
			"unmarked: policy 'rr' names vm:1 by its ID alone, so a new guest with the same ID would inherit it",
			"markless: policy 'rr' cannot tell ct:3 from a new guest with the same ID, for lack of a UUID or a MAC address on net0",
		},
		"order: oo; all; after vm:1@00000001,vm:2@00000002; ready agent": {
			"bad-startup: policy 'oo' uses 'startup' of vm:2, which is invalid and counts as absent: 'x'",
			"idle: policy 'oo' cannot wait for an agent of vm:2: without one a guest is ready when it runs",
		},
		"order: oo; services vm:1@00000001; ready agent": {"idle: policy 'oo' has 'ready agent' without 'after', so it waits for no agent"},
		`health: hh; services ct:3; command "curl -f localhost"`: {
			"markless: policy 'hh' cannot tell ct:3 from a new guest with the same ID, for lack of a UUID or a MAC address on net0",
			"misspelled: policy 'hh' has its command in quotes, so the shell of the container takes all of it for the name of a program. Remove the quotes",
		},
		`health: hh; tag unused; command "$A" = "$B"`:                   {"idle: policy 'hh' applies to nothing: no HA resource has the tag 'unused'"},
		"retry: rr; tag unused":                                         {"idle: policy 'rr' applies to nothing: no HA resource has the tag 'unused'"},
		"retry: rr; tag db | retry: ss; tag db":                         {strings.Replace(otherCase, "'ss'", "'rr'", 1), "idle: policy 'ss' gives way to policy 'rr' for vm:1, vm:2"},
		"retry: rr; all | retry: ss; tag db | health: hh; all; disable": {otherCase},
	} {
		l := applied(t, text)
		require.Equal(t, want, texts(l.Review(l.file, l.Cluster)), text)
	}
}

func TestPolicyBeyondTheLimitIsNotAppliedAndTheOthersAre(t *testing.T) {
	c := Cluster{Services: map[ha.SID]ha.ServiceConfig{}, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }}
	var sids []string
	for i := range 1000 {
		sids = append(sids, fmt.Sprint("vm:", 100+i))
		c.Services[ha.SID(sids[i])] = ha.ServiceConfig{}
	}
	text := "order: wide\n\tall\n\tafter " + strings.Join(sids[:MaxPairs/1000+1], ",") + "\n\norder: narrow\n\tall\n\tafter vm:100\n"
	file, _ := hacfg.ParsePolicies("f", []byte(text))
	a := Apply(file, c)
	require.Equal(t, []string{"wide"}, a.Beyond)
	require.Len(t, a.Notes, 1)
	require.Contains(t, a.Notes[0].Text, "policy 'wide' is not applied: with it the policies would have 501000 pairs")
	g, _ := a.Plan.Guest("vm:1099")
	require.Equal(t, []order.Need{{SID: "vm:100"}}, g.After)
}
