package ceph_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func check(code, severity, text string, muted bool) string {
	return fmt.Sprintf(`%q:{"severity":"HEALTH_%s","summary":{"message":%q},"muted":%v}`, code, severity, text, muted)
}

// The expectations are those of classify_health_checks in pve-manager.
func TestHealthRules(t *testing.T) {
	flags := func(set string, muted bool) string { return check("OSDMAP_FLAGS", "WARN", set+" flag(s) set", muted) }
	for name, c := range map[string]struct {
		checks      []string
		withoutOSDs bool
		want        []string
	}{
		"old keys": {checks: []string{
			check("AUTH_INSECURE_SERVICE_KEY_TYPE", "ERR", "", false), check("AUTH_INSECURE_SERVICE_TICKETS", "ERR", "", false),
			check("AUTH_INSECURE_CLIENT_KEY_TYPE", "WARN", "", false), check("AUTH_INSECURE_KEYS_ALLOWED", "WARN", "", false),
			check("AUTH_INSECURE_KEYS_CREATABLE", "WARN", "", false), check("AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE", "WARN", "", false),
		}},
		"BlueStore":      {checks: []string{check("BLUESTORE_BLUEFS_OVERSIZED", "WARN", "", false), check("BLUESTORE_SLOW_OP_ALERT", "WARN", "", false)}},
		"harmless flags": {checks: []string{flags("noout,nosnaptrim,noautoscale", false)}},
		"severity OK":    {checks: []string{check("OF_A_MODULE", "OK", "", false)}},
		"new severity":   {checks: []string{check("OF_A_MODULE", "NEW", "", false)}, want: []string{"OF_A_MODULE"}},
		"damaged keys":   {checks: []string{check("AUTH_BAD_CAPS", "ERR", "", false)}, want: []string{"AUTH_BAD_CAPS"}},
		"full OSD":       {checks: []string{check("OSD_FULL", "ERR", "", false)}, want: []string{"OSD_FULL"}},
		"muted nodown":   {checks: []string{flags("nodown", true)}, want: []string{"OSDMAP_FLAGS"}},
		"no recovery": {
			checks: []string{flags("noout,norebalance,norecover", false), check("PG_DEGRADED", "WARN", "", false)},
			want:   []string{"OSDMAP_FLAGS", "PG_DEGRADED"},
		},
		"no OSDs": {
			checks:      []string{flags("nodown", false), check("MGR_DOWN", "WARN", "", false), check("MON_DOWN", "WARN", "", false)},
			withoutOSDs: true,
			want:        []string{"MON_DOWN"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := load(t, "healthy")
			r.edit("health detail", func(string) string { return `{"checks":{` + strings.Join(c.checks, ",") + `}}` })
			if c.withoutOSDs {
				r.edit("node ls", func(text string) string { return strings.Replace(text, `"n1":[0]`, `"n5":[0]`, 1) })
			}
			verdict, err := r.client().MayStop(t.Context(), "n1")
			require.NoError(t, err)
			require.Empty(t, verdict.Refusals)
			var codes []string
			for _, found := range verdict.Checks {
				codes = append(codes, found.Code)
			}
			require.Equal(t, c.want, codes)
		})
	}
}
