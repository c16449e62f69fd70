package hactl

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
	"pveha/testbed/kit/golden"
	"pveha/watchdogmux/wdconfig"
)

// stall records that the LRM was stalled an hour ago.
func (m *Memory) stall(gap gaps.Seconds) {
	ended, record := testTime.Add(-time.Hour), &m.Incidents.LRM.Gaps
	sample := gaps.Sample{Watched: gap, Refresh: gap, Update: gap - 10, MinStall: gap - 10, MaxStall: gap}
	record.Add(ended, sample)
	if sample.IsNearMiss(60) {
		record.AddNearMiss(gaps.NearMiss{Time: ended, Program: "pve-ha-lrm", Refresh: sample.Refresh, Update: sample.Update, Timeout: 60})
	}
}

func TestForecastForTheFastProfile(t *testing.T) {
	m, _ := drillLab()
	var session strings.Builder
	show := func(title string, options ...string) {
		a := m.call(append([]string{"watchdog", "status"}, options...)...)
		fmt.Fprintf(&session, "# %s\n%s%s[exit %d]\n\n", title, a.stdout, a.stderr, a.exit)
	}
	token := func(milliseconds int) {
		m.Files[store.CorosyncFile] = fmt.Sprintf("totem {\n  token: %d\n}\n", milliseconds)
	}
	token(3650)
	for days := -12; days < 0; days++ {
		m.Incidents.LRM.Gaps.Add(testTime.AddDate(0, 0, days), gaps.Sample{Watched: 86400, Refresh: 10.2, Update: 10.2, MaxStall: 10.2})
	}
	show("quiet")
	m.Incidents.LRM.Boots = []resetlog.Boot{{Time: testTime.AddDate(0, 0, -3), Cause: "cause \x1b[1munknown"}}
	show("after a reset")
	m.stall(27)
	show("a stall near the timeout")
	m.stall(47)
	show("a long stall")
	show("for scripts", "--json")
	token(8000)
	show("a longer token timeout")
	token(20000)
	show("a very long token timeout")
	token(3650)
	m.Watchdog = wdconfig.Settings{wdconfig.Profile: "fast"}
	show("already fast")
	m.IncidentsErr = errors.New("crm-incidents.json is damaged")
	show("a damaged record")
	golden.Golden(t, "testdata/watchdog-gaps.txt", []byte(session.String()))
}
