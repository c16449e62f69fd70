package unit_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/unit"
	"pveha/testbed/kit/systemdtest"
)

func TestNames(t *testing.T) {
	for _, name := range []string{"postgresql@15-main.service", `srv-my\x2ddata.mount`, "0ad.timer", "a.b@c.d.service"} {
		require.NoError(t, unit.CheckName(name))
	}
	for name, reason := range map[string]string{
		"web": "as in web.service", "web@.service": "as in web@1.service", "a.slice": "must end in", "": "not the name",
		"a b.service": "not the name", "../a.service": "not the name", "a.service\n": "not the name", "@a.service": "not the name",
		strings.Repeat("a", 250) + ".service": "not the name", "pve-ha-lrm.service": "HA stack", "watchdog-mux.service": "HA stack",
	} {
		require.ErrorContains(t, unit.CheckName(name), reason, name)
	}
}

func TestInspectFindsAutomaticStarts(t *testing.T) {
	with := func(relation string, names ...string) spec {
		return spec{Relations: map[string][]string{relation: names}}
	}
	systemd := systemdtest.StartPrivate(t)
	for name, s := range map[string]spec{
		"graphical.target": {}, "multi-user.target": with("WantedBy", "graphical.target"), "idle.service": {}, "ha.service": {},
		"on.socket": {FileState: "enabled"}, "between.service": with("TriggeredBy", "on.socket"),
		"helper.service": with("RequiredBy", "ha.service"), "ring.service": with("WantedBy", "ring.service"),
	} {
		systemd.Install(name, s)
	}
	for _, name := range []string{"graphical.target", "multi-user.target", "ha.service", "helper.service"} {
		systemd.Run(name)
	}
	for _, c := range []struct {
		name    string
		spec    spec
		refusal string
	}{
		{"a.service", with("WantedBy", "idle.service", "ha.service", "helper.service", "ring.service"), ""},
		{"b.service", with("TriggeredBy", "on.socket"), "b.service is started by on.socket, which is enabled at boot: run 'systemctl disable --now on.socket'"},
		{"c.service", with("RequiredBy", "between.service"), "c.service is started by on.socket, which is enabled at boot: run 'systemctl disable --now on.socket'"},
		{"d.service", with("WantedBy", "multi-user.target"), "d.service is started by multi-user.target, which runs and is no HA service: see 'systemctl list-dependencies --reverse d.service'"},
		{"e.mount", with("RequiredBy", "multi-user.target"), "e.mount is mounted at boot by multi-user.target: give it the option noauto in /etc/fstab and run 'systemctl daemon-reload'"},
		{`f\x2d.service`, spec{Load: "masked"}, `f\x2d.service is masked: run 'systemctl unmask 'f\x2d.service''`},
		{"g.service", spec{AliasOf: "idle.service"}, "g.service is an alias: add unit:idle.service instead"},
		{"h.target", with("Wants", "idle.service"), "h.target starts idle.service and would not stop it: give that PartOf=h.target"},
		{"postgresql@15-main.service", spec{FileState: "enabled-runtime"}, "postgresql@15-main.service is enabled at run time: run 'echo manual >/etc/postgresql/15/main/start.conf; systemctl daemon-reload'"},
		{"1.target", with("Wants", "ha.service", "graphical.target"), ""},
	} {
		systemd.Install(c.name, c.spec)
		report, err := unit.Config{Socket: systemd.Socket}.Inspect(t.Context(), c.name, func(name string) bool { return name == "ha.service" })
		require.NoError(t, err)
		want := unit.Report{Name: c.name, Exists: true, Refusal: c.refusal}
		if c.spec.AliasOf != "" {
			want.Name = c.spec.AliasOf
		}
		require.Equal(t, want, report)
	}
}
