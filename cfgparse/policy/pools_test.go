package policy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

func pooledCluster() Cluster {
	return Cluster{
		Services:       map[ha.SID]ha.ServiceConfig{"vm:1": {}, "vm:2": {}, "ct:3": {}, "vm:4": {}, "vm:5": {}, "vm:6": {State: ha.RequestIgnored}},
		Pools:          hacfg.ParsePools([]byte("pool:shop::1,2,3,6,7::\npool:shop/web::4::\npool:empty::::\n")),
		RegisteredTags: []string{"prod"},
		Traits: func(sid ha.SID) guest.Traits {
			if sid == "vm:1" || sid == "vm:2" {
				return guest.Traits{Tags: []string{"prod"}}
			}
			return guest.Traits{}
		},
	}
}

func TestPoolRanksBetweenTagAndAll(t *testing.T) {
	for _, typ := range hacfg.PolicyTypes {
		header := "\n" + string(typ) + ": "
		file, problems := hacfg.ParsePolicies("", []byte(header+"rest\n\tall\n"+header+"pooled\n\tpool shop\n"+header+"tagged\n\ttag prod\n"+header+"listed\n\tservices vm:1\n"))
		require.Empty(t, problems)
		applied, got := Apply(file, pooledCluster()), map[ha.SID]string{}
		for sid, p := range applied.Of(typ) {
			got[sid] = p.ID
		}
		require.Equal(t, map[ha.SID]string{"vm:1": "listed", "vm:2": "tagged", "ct:3": "pooled", "vm:4": "rest", "vm:5": "rest"}, got, typ)
		if typ == hacfg.SpreadPolicy {
			require.Equal(t, map[string][]ha.SID{"listed": {"vm:1"}, "tagged": {"vm:2"}, "pooled": {"ct:3"}, "rest": {"vm:4", "vm:5"}}, applied.SpreadGroups)
		}
	}
}

func TestReviewOfPools(t *testing.T) {
	for pool, want := range map[string]string{
		"gone":     "policy 'web' applies to nothing: there is no pool 'gone'",
		"empty":    "policy 'web' applies to nothing: no HA resource is in the pool 'empty'. The pools below it do not count",
		"shop/web": "policy 'web' has nothing to keep apart: it applies only to vm:4",
	} {
		file, _ := hacfg.ParsePolicies("", []byte("spread: web\n\tpool "+pool+"\n"))
		notes := Apply(file, pooledCluster()).Review(file, pooledCluster())
		require.Len(t, notes, 1, pool)
		require.Equal(t, want, notes[0].Text)
	}
}
