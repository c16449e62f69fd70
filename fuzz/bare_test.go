package fuzz

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
)

// A replay reads the rules from a copy without comments, and must apply the same ones.
func FuzzBareRules(f *testing.F) {
	addVectors(f, "rules")
	applied := func(raw []byte) map[string]string {
		rules, _ := hacfg.ParseRules("f", raw)
		all := map[string]string{}
		for id, r := range rules.ByID {
			if r.Disable == nil && r.NotUnderstood() == nil {
				all[id] = fmt.Sprint(r.Type, r.Affinity, r.IsStrict(), r.Nodes, r.Resources)
			}
		}
		return all
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		require.Equal(t, applied(raw), applied([]byte(cfgparse.Bare(raw))))
	})
}
