package switchover

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
)

const watchdogName = "/sys/class/watchdog/watchdog0/identity"

func awaitsN2(w *world) {
	status := &ha.LRMStatus{State: ha.LRMWaitForAgentLock, Mode: ha.ModeActive, Timestamp: ha.Epoch(w.now.Unix()), Answer: ha.Answer{Awaits: []string{"n2"}}}
	w.files[store.LRMStatusFile("n1")] = string(status.Encode())
	w.members.Nodes["n2"], w.now = store.Member{}, w.now.Add(31e9)
}

func TestCheck(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(w *world)
		want    bool
		says    string
	}{
		"all is well":            {func(*world) {}, true, "ok    master       n2; 1 services here\n"},
		"the Perl package":       {func(w *world) { delete(w.packages, perlPackage) }, false, "no    package      pve-ha-manager is not installed"},
		"half of it":             {func(w *world) { w.packages[perlPackage] = "half-configured " + release.Equal }, false, "is half-configured: complete its installation"},
		"triggers to come":       {func(w *world) { w.packages[perlPackage] = "triggers-pending " + release.Equal }, true, "ok    package      pve-ha-manager " + release.Equal + "\n"},
		"an old one":             {func(w *world) { w.packages[perlPackage] = "installed 4.0.6" }, false, "has version 4.0.6, and this package works with those from 4.0.7 to before 6\n"},
		"that of release 8":      {func(w *world) { w.packages[perlPackage] = "installed 4.0.7" }, true, "ok    package      pve-ha-manager 4.0.7\n"},
		"a coming one":           {func(w *world) { w.packages[perlPackage] = "installed 6.0.0" }, false, "has version 6.0.0"},
		"somebody's diversion":   {func(w *world) { w.diversions["/usr/sbin/ha-manager"] = "LOCAL" }, false, "no    files        /usr/sbin/ha-manager is diverted by another package"},
		"a program is missing":   {func(w *world) { _ = os.Remove(w.node.at(programs + "pve-ha-lrm")) }, false, "/usr/libexec/pveha/pve-ha-lrm is missing"},
		"a unit has failed":      {func(w *world) { w.active[unitLRM] = "failed" }, false, "no    units        pve-ha-lrm.service has failed"},
		"a unit is about to end": {func(w *world) { w.active[unitLRM] = "deactivating" }, false, "pve-ha-lrm.service is deactivating: wait"},
		"the watchdog is left": {func(w *world) {
			w.active[unitMux] = "inactive"
			w.write(muxMarker, "")
		}, false, "no    watchdog     the multiplexer does not run, and /run/watchdog-mux.active says"},
		"no multiplexer":     {func(w *world) { w.active[unitMux] = "inactive" }, true, "warn  watchdog     the multiplexer does not run; the daemons start it"},
		"no socket":          {func(w *world) { _ = os.Remove(w.node.at(muxSocket)) }, false, "/run/watchdog-mux.sock is missing"},
		"softdog":            {func(w *world) { w.write(watchdogName, "Software Watchdog\n") }, true, "runs with softdog"},
		"a real one":         {func(w *world) { w.write(watchdogName, "i6300ESB timer\n") }, true, "runs with 'i6300ESB timer'"},
		"not mounted":        {func(w *world) { w.mountErr = errors.New("/etc/pve is not mounted") }, false, "no    cluster      /etc/pve is not mounted"},
		"no quorum":          {func(w *world) { w.quorate = false }, false, "no    quorum       there is none"},
		"no master for long": {func(w *world) { w.now = w.now.Add(31e9) }, false, "no    master       none has written its status for 31 seconds, and 1 services here"},
		"no master, and no service": {func(w *world) {
			w.writeManager(ha.Stopped)
			w.now = w.now.Add(31e9)
		}, true, "warn  master       none has written its status for 31 seconds; no service here needs one"},
		"no master, as this node waits": {awaitsN2, false, "no    master       none has written its status for 31 seconds, and 1 services here"},
		"the wait is named":             {awaitsN2, false, "warn  nodes        on n1 no guest is started while node 'n2' is away"},
		"a fresh cluster":               {func(w *world) { w.files = map[string]string{} }, true, "ok    master       there is none yet"},
		"about to be fenced": {func(w *world) {
			w.files[store.ManagerStatusFile] = `{"master_node":"n2","timestamp":1700000000,"node_status":{"n1":"fence"},"service_status":{}}`
		}, false, "n2 is about to fence this node"},
		"the lock is lost": {func(w *world) {
			w.files[store.LRMStatusFile("n1")] = `{"state":"lost_agent_lock","mode":"active","timestamp":1700000000,"results":{}}`
		}, false, "no    LRM          has lost its lock"},
		"the peer may continue alone": {func(w *world) {
			answer := ha.Answer{Current: true, Contested: true, Left: []string{"n2"}}
			status := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: 1700000000, Answer: answer}
			w.files[store.LRMStatusFile("n1")] = string(status.Encode())
		}, false, "no    LRM          the watchdog cannot be closed"},
		"maintenance": {func(w *world) { w.writeLRM(ha.ModeMaintenance) }, true, "warn  LRM          the node goes into maintenance"},
		"a node is off": {func(w *world) {
			w.members.Nodes["n2"] = store.Member{}
		}, true, "warn  nodes        n2 is offline"},
		"an old node":         {func(w *world) { w.kv["n2"] = `{"version":"7.4-3"}` }, false, "no    nodes        n2 has release 7"},
		"a node of no rlease": {func(w *world) { delete(w.kv, "n2") }, true, "warn  nodes        n2: its release is not known"},
		"a status of tomorrow": {func(w *world) {
			w.files[store.ManagerStatusFile] = `{"master_node":"n2","timestamp":1700000000,"node_status":{},"service_status":{"vm:1":{"state":"hibernate","node":"n2"}}}`
		}, false, "no    formats      service 'vm:1' is in the unknown state 'hibernate': a newer stack manages the cluster"},
		"a state of a new shape": {func(w *world) {
			w.files[store.ManagerStatusFile] = `{"node_status":{},"service_status":{"vm:1":{"state":["started"],"node":"n2"}}}`
		}, false, `no    formats      'state' of service 'vm:1' has an unknown shape`},
		"a disarm of a new shape": {func(w *world) {
			w.files[store.ManagerStatusFile] = `{"node_status":{},"disarm":"fully"}`
		}, false, "no    formats      'disarm' of the manager has an unknown shape"},
		"a broken status": {func(w *world) { w.files[store.ManagerStatusFile] = `{` }, false, "no    formats "},
		"something to look at": {
			func(w *world) { w.files[store.ResourcesFile] += "\nvm: 900\n\nvm: 101\n" }, true,
			"warn  formats      'ha-manager lint' reports: /etc/pve/ha/resources.cfg:3: resource 'vm:900' has no guest\n",
		},
		"nothing to look at": {func(*world) {}, true, "ok    nodes        2, all online\nok    links        all connected\nok    formats      all files"},
		"a link is down":     {func(w *world) { w.links = "LINK ID 1 udp\n\t\tnodeid:          2:\tdisconnected\n" }, true, "warn  links        link 1 of corosync is down from this node to node 2\n"},
		"no tool for links":  {func(w *world) { _ = os.Remove(w.node.at("/usr/sbin/corosync-cfgtool")) }, true, "warn  links        not known: corosync-cfgtool is missing\n"},
		"no systemd":         {func(w *world) { _ = os.RemoveAll(w.node.at("/run/systemd")) }, false, "no    systemd "},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			test.prepare(w)
			require.Equal(t, test.want, w.node.Check(context.Background()), w.out.String())
			require.Contains(t, w.out.String(), test.says)
			for _, call := range w.calls {
				require.NotRegexp(t, "systemctl (st|re|daemon)|--add|--remove", call, "a check changes nothing")
			}
		})
	}
}

// A release that we are not compared with is checked by its files.
func TestNewerPerlPackage(t *testing.T) {
	const news = "pve-ha-manager 5.3.0 is newer than 5.2.8, which this package was compared with"
	w := newWorld(t)
	w.packages[perlPackage] = "installed 5.3.0"
	require.True(t, w.node.Check(context.Background()))
	require.Contains(t, w.out.String(), "warn  package      "+news+"; it has no new modules or programs\n")

	w = newWorld(t)
	w.packages[perlPackage] = "installed 5.3.0"
	w.listed = append(slices.Clone(release.Files), "/usr/share/perl5/PVE/HA/Rules/Storage.pm", "/usr/share/doc/pve-ha-manager/NEWS.gz")
	require.False(t, w.node.Check(context.Background()))
	require.Contains(t, w.out.String(), "no    package      "+news+
		", and this package may lack the features of its new files: /usr/share/perl5/PVE/HA/Rules/Storage.pm. Upgrade pve-ha-go, or use --force\n")
	_, err := w.change(Go)
	require.ErrorIs(t, err, ErrRefused)
	w.requireStack(Perl, "refused")

	w.node.Force = true
	w.quorate = false
	_, err = w.change(Go)
	require.ErrorIs(t, err, ErrRefused, "that is all it forces")
	w.quorate = true
	_, err = w.change(Go)
	require.NoError(t, err, w.out.String())
	w.requireStack(Go, "forced")

	// From then on there is a warning, but nothing is prevented.
	w.node.Force = false
	const reported = news + ", and has new files: /usr/share/perl5/PVE/HA/Rules/Storage.pm\n"
	w.out.Reset()
	require.NoError(t, w.node.Compare())
	require.Equal(t, "pve-ha-go: "+reported+
		"pve-ha-go: commands and options that the ha-manager of pve-ha-go does not know go to the Perl program\n"+
		"pve-ha-go: unknown settings and status fields are passed on, but have no effect in the daemons of pve-ha-go\n"+
		"pve-ha-go: a pve-ha-go master reports a command that it cannot read, and does not carry it out\n", w.out.String())
	whole, err := w.node.Status()
	require.NoError(t, err)
	require.True(t, whole)
	require.Contains(t, w.out.String(), "package              "+reported+"package              commands and options ")

	// An older or broken package has nothing new to hand over to.
	for installed, lines := range map[string]int{"installed 5.2.5": 0, "installed " + release.Equal: 0, "half-configured 5.3.0": 1} {
		w.packages[perlPackage] = installed
		w.out.Reset()
		require.NoError(t, w.node.Compare())
		require.Equal(t, lines, strings.Count(w.out.String(), "\n"), installed)
	}
	w.packages[perlPackage] = "installed 5.3.0"
	_, err = w.change(Perl)
	require.NoError(t, err)
	w.out.Reset()
	require.NoError(t, w.node.Compare())
	require.Empty(t, w.out.String(), "the Perl daemons know their files")
}

// If systemd is not running, as in an image build, there is no node to check, but there
// are packages.
func TestNewerPerlPackageInAnImage(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, os.RemoveAll(w.node.at("/run/systemd")))
	w.packages[perlPackage] = "installed 5.3.0"
	w.listed = []string{"/usr/sbin/pve-ha-arbiter"}
	_, err := w.change(Go)
	require.ErrorIs(t, err, ErrRefused)
	require.Contains(t, w.out.String(), "/usr/sbin/pve-ha-arbiter")
}

// The dependencies of the package and the check must allow the same releases.
func TestDependenciesAgree(t *testing.T) {
	config, err := os.ReadFile("../../packaging/nfpm.yaml")
	require.NoError(t, err)
	require.Contains(t, string(config), "\n  - "+perlPackage+" (>= "+oldestPerl+")\n")
	require.Contains(t, string(config), "\n  - "+perlPackage+" (<< "+beyondPerl+")\n")
}

// After a switch has begun, it must be possible to complete or reverse it.
func TestWayBackAsksForLess(t *testing.T) {
	w := newWorld(t)
	_, _ = w.change(Go)
	w.packages[perlPackage] = "installed 6.0.0"
	w.kv["n2"] = `{"version":"7.4"}`
	_, err := w.change(Perl)
	require.NoError(t, err)
	w.requireStack(Perl, "back")
}

func TestChoiceOfStartAloneIsNamedUntilItIsMade(t *testing.T) {
	for options, named := range map[string]bool{"": true, "start-alone: 0\n": false, "start-alone: 1\n": false} {
		w := newWorld(t)
		w.files[store.CorosyncFile] = "nodelist {\nnode {\nname: n1\n}\nnode {\nname: n2\n}\n}\nquorum {\ndevice {\nmodel: net\nvotes: 1\n}\n}\n"
		w.files[store.FenceOptionsFile] = options
		require.NoError(t, w.node.Switch(t.Context(), Go, true))
		require.Equal(t, named, strings.Contains(w.out.String(), "warn  start-alone  a choice is open"), w.out.String())

		w.out.Reset()
		require.True(t, w.node.checkFor(t.Context(), Go), "as for an upgrade")
		require.Equal(t, named, strings.Contains(w.out.String(), "warn  start-alone"), w.out.String())
	}
}
