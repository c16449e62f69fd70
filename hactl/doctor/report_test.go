package doctor

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestUsualClustersAreHealthy(t *testing.T) {
	fresh := both(noResources, file(store.ManagerStatusFile, ""), func(w *world) { clear(w.lrms) })
	for want, prepare := range map[string]func(*world){
		"3 nodes, 3 HA resources":                             both(),
		"2 nodes, 3 HA resources; notes (--all): start-alone": both(qdevice, options("start-alone: 0")),
		"3 nodes, 3 HA resources; notes (--all): softdog":     softdogRuns,
		"3 nodes, no HA resources":                            both(noResources, func(w *world) { w.manager.Timestamp -= 86400 }),
		"1 node, no HA resources; notes (--all): lrm, quorum-margin": both(fresh, func(w *world) {
			clear(w.online)
			delete(w.files, store.CorosyncFile)
		}),
		"4 nodes, 3 HA resources; 5 notes (--all)": both(nodes(4, ""), softdogRuns, func(w *world) {
			w.perl("node2")
			w.lrms["node4"].Mode, w.lrms["node4"].State = ha.ModeMaintenance, ha.LRMMaintenance
		}),
	} {
		w := healthy(t)
		prepare(w)
		r := w.report()
		require.Empty(t, r.Lines(false))
		require.Equal(t, "healthy: "+want, r.Summary(false))
	}
}

func TestReport(t *testing.T) {
	t.Run("choice of start alone is shown until it is made", func(t *testing.T) {
		for name, test := range map[string]struct {
			prepare func(*world)
			shown   bool
		}{
			"a pair with a QDevice":       {qdevice, true},
			"four nodes with one":         {func(w *world) { w.qdevice(4, "ffsplit") }, true},
			"last man standing":           {func(w *world) { w.qdevice(3, "lms") }, true},
			"another setting":             {both(qdevice, options("promises: 1")), true},
			"a comment":                   {both(qdevice, options("# start-alone: 0")), true},
			"an invalid value":            {both(qdevice, options("start-alone: maybe")), true},
			"chosen: 0":                   {both(qdevice, options("start-alone: 0")), false},
			"chosen: no":                  {both(qdevice, options("start-alone: no # we are on call\r\n")), false},
			"chosen: 1":                   {both(qdevice, options("start-alone: 1")), false},
			"three nodes":                 {both(), false},
			"four nodes":                  {nodes(4, ""), false},
			"two_node, where 1 is unsafe": {nodes(2, "two_node: 1\nwait_for_all: 0"), false},
		} {
			w := healthy(t)
			test.prepare(w)
			lines := strings.Join(w.report().Lines(false), "\n")
			require.Equal(t, test.shown, strings.Contains(lines, "note start-alone: "), name)
		}
		w := healthy(t)
		qdevice(w)
		require.Equal(t, Healthy, w.report().Result)
	})

	// The files are in the forms of public guides, and of clusters that people have shown.
	t.Run("no false alarm on clusters of the field", func(t *testing.T) {
		for name, want := range map[string][]string{
			"letters.cfg": nil, "quotes-tabs.cfg": nil, "crlf.cfg": nil,
			"old-names.cfg": {"warning fence-device: /etc/pve/ha/fence.cfg:1: device 'bmc': 'delay', 'login_timeout', 'power_wait' and 'power_timeout' add up to 40 s," +
				" but the agent is killed after 30 s: raise 'timeout' in fence-options.cfg. Correct it, then run 'ha-manager fence test'."},
		} {
			for _, mark := range []string{"", byteOrderMark} {
				w := healthy(t)
				w.devices("")
				w.files[store.FenceFile] = mark + read(t, "guides/"+name)
				devicesProven(w)
				require.Equal(t, want, w.report().Lines(false), name)
			}
		}

		w := healthy(t)
		w.devices("lanplus username=fence password=not-real")
		rule("\tnodes node1\n\tstrict yes")(w)
		require.Equal(t, []string{"rule-not-understood", "rules-file"}, w.found(), "only 'strict yes' is wrong")

		for _, end := range []string{"\n", "\r\n"} {
			w := healthy(t)
			w.settings, w.lrms["node1"].Watchdog = "WATCHDOG_PROFILE=fast\n", ha.Timeouts{Client: 26, Device: 5}
			w.files[store.CorosyncFile] = strings.ReplaceAll(read(t, "two-links.conf"), "\n", end)
			require.Empty(t, w.found())
			w.replace(store.CorosyncFile, "token_coefficient: 125", "token: 10000")
			require.Equal(t, []string{"token-timeout"}, w.found())
		}
	})

	t.Run("comment behind an option is a comment", func(t *testing.T) {
		w := healthy(t)
		options("# ours\npromises: 0 # note\r\n")(w)
		require.False(t, w.facts().fencing.Promises)
		require.Empty(t, w.report().Lines(false))
	})

	t.Run("each node may have a device of its own", func(t *testing.T) {
		w := healthy(t)
		w.devices("")
		w.files[store.FenceFile] = ""
		for i := 1; i <= 3; i++ {
			w.files[store.FenceFile] += fmt.Sprintf("device bmc%d fence_ipmilan ip=192.0.2.1%[1]d\nconnect bmc%[1]d node=node%[1]d # rack\n", i)
		}
		devicesWork(w)
		devicesProven(w)
		require.Empty(t, w.found())
		require.Equal(t, []string{"ip=192.0.2.12"}, w.facts().review.Usable.Commands("node2", 0)[0].Args)

		w.replace(store.FenceFile, "connect bmc2", "connect bmc1")
		require.Empty(t, w.facts().review.Usable.Levels("node2"), "that would switch off node1")
	})

	t.Run("what cannot be read costs only its checks", func(t *testing.T) {
		for _, name := range append(sorted(readBy(t)), snapshot.GuestList, snapshot.MemberList) {
			w := healthy(t)
			both(devices(""), rule("\tnodes node2"), group("\tnodes node3"), resource("\tgroup old"), softdogRuns)(w)
			w.fails[name] = syscall.EIO
			require.Equal(t, []string{"softdog", "unreadable"}, w.found(), name)
		}
	})

	t.Run("without quorum old news are not blamed", func(t *testing.T) {
		w := healthy(t)
		both(offline("node2", "node3"), rule("\tnodes node9"))(w)
		w.quorate, w.manager.Timestamp, w.lrms["node1"].Timestamp = false, now-100, now-100
		require.Equal(t, []string{"node-offline", "quorum", "rule-names"}, w.found())
	})
}

func read(t *testing.T, name string) string {
	data, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	return string(data)
}

func TestMisleadingLines(t *testing.T) {
	const ignored = ", but the line is ignored, and "
	for _, test := range []struct {
		prepare func(*world)
		want    string // "": nothing misleads
	}{
		{resource("\tstate stopped # for now"), "resources.cfg:4: this reads as 'state stopped' for 'vm:102'" + ignored + "'state started' applies"},
		{resource("state stopped"), "'state started' applies"},
		{resource("\tstate: Stopped"), "'state started' applies"},
		{resource("\tstate enabled # as ever"), ""},
		{resource("\tstate stopped\n\tstate started"), "resources.cfg:5: this reads as 'state started' for 'vm:102'" + ignored + "'state stopped' applies"},
		{resource("\tfailback\n\tfailback 1"), ""},
		{resource("\tfailback no"), "'failback 1' applies"},
		{resource("\tfailback yes"), ""},
		{resource("\tauto-rebalance=0"), "'auto-rebalance 1' applies"},
		{resource("\tmax_relocate \"0\""), "'max_relocate 1' applies"},
		{resource("\tcomment state stopped # x"), ""},
		{group("\tnodes node1\n\trestricted 1 # licence"), "'restricted 0' applies"},
		{group("\tnodes node1:2,node2,node1"), "groups.cfg:2: 'old' gives node 'node1' the priorities 2 and 0"},
		{both(group("\tnodes node1"), resource("\tgroup old\n\tfailback 0")), "resources.cfg:5: 'failback' of 'vm:102' is overruled"},
		{both(group("\tnodes node1\n\tnofailback"), resource("\tgroup old\n\tfailback 0")), ""},
		{rule("\tnodes node1:1,node1:3"), "the priorities 1 and 3"},
		{rule("\tnodes node1\n\tdisable 0"), "rules.cfg:4: 'disable 0' disables rule 'home'"},
		{datacenter("fencing: hardware # at last\r\n"), "datacenter.cfg:1: this reads as 'fencing: hardware'" + ignored + "'fencing: watchdog' applies"},
		{datacenter("ha: shutdown_policy=migrate # new"), "'ha: shutdown_policy=conditional' applies"},
		{datacenter("crs: ha=static\nkeyboard: de\ncrs: ha-rebalance-on-start=1\n"), "datacenter.cfg:1: this line has no effect, because 'crs' appears again in line 3"},
		{datacenter("crs: ha=static,newer=1\n# crs: ha=basic\n"), ""},
		{options("promises: 0\npromises: 1\n"), "fence-options.cfg:1: this line has no effect"},
		{options("promises = off"), "this reads as 'promises: 0'" + ignored + "'promises: 1' applies"},
		{options(byteOrderMark + "power-on: 0"), "'power-on: 1' applies"},
		{options("start-alone = on"), "'start-alone: 0' applies"},
		{options("promises: 0 # note"), ""},
		{devices(`password=se\cret`), "fence.cfg:1: a backslash in a value is dropped"},
		{devices(`password="\\se\cret"`), "a backslash in a value is dropped"},
		{devices(`password='se\cret' login=a\ b\\c # d\e`), ""},
		{devices(`password=secret”`), "a typographic quote counts"},
		{devices(`password='«secret»' ssl_insecure=0`), ""},
	} {
		w := healthy(t)
		test.prepare(w)
		var got []string
		for _, f := range w.facts().Run(Lint) {
			if f.Check == misleadingLine {
				got = append(got, f.String())
			}
		}
		if test.want == "" {
			require.Empty(t, got)
			continue
		}
		require.Len(t, got, 1, test.want)
		require.Contains(t, got[0], test.want)
		require.NotContains(t, got[0], "cret")
		require.Len(t, w.report().Lines(false), 1, "one line is enough")
	}
}

// readBy returns how often each file is read.
func readBy(t *testing.T) map[string]int {
	w := healthy(t)
	w.report()
	return w.reads
}

func TestReportReadsEverythingOnce(t *testing.T) {
	w := healthy(t)
	w.devices("")
	w.files[store.FenceFile] += "device a fence_none\ndevice b fence_none\ndevice c fence_ipmilan\n"
	w.report()
	for name, count := range w.reads {
		require.Equal(t, 1, count, name)
	}

	clear(w.reads)
	w.fails[store.ResourcesFile] = store.ErrTimeout
	require.Equal(t, Critical, w.report().Result)
	require.Equal(t, map[string]int{store.ManagerStatusFile: 1, store.ResourcesFile: 1}, w.reads, "nothing is read after a timeout")

	clear(w.reads)
	w.fails[store.ManagerStatusFile] = store.ErrTimeout // the file that is read first
	require.Equal(t, Critical, w.report().Result)
	require.Len(t, w.reads, 1, "a pmxcfs that hangs is not asked again")
}

// troubled returns a cluster in which so many guests have each kind of trouble.
func troubled(t testing.TB, n int) *world {
	w := healthy(t)
	var resources strings.Builder
	for id := uint32(1000); id < uint32(1000+n); id++ {
		w.guest(id, "node2")
		sid := ha.SID(fmt.Sprint("vm:", id))
		w.manager.ServiceStatus[sid].State = ha.Error
		w.problems = append(w.problems, whatif.Problem{Kind: whatif.CannotStart, SID: sid, Text: fmt.Sprint("cannot start: its disk ", id, " is local")})
		delete(w.guests, id)
		fmt.Fprintf(&resources, "vm: %d\n\tgroup old\n\tfailback no\n\n", id)
	}
	w.files[store.ResourcesFile] = resources.String()
	return w
}

func TestManyGuestsAreSummedUp(t *testing.T) {
	r := troubled(t, 300).report()
	const many = "vm:1000, vm:1001, vm:1002, vm:1003, vm:1004 and 295 more"
	lines := r.Lines(false)
	require.Len(t, lines, 4+maxLines)
	require.Contains(t, lines[0], "critical service-error: /etc/pve/ha/manager_status: "+many+" are in error state")
	require.Len(t, r.Findings[0].SIDs, 300)
	for _, want := range []string{
		many + " have no guest", many + " name group 'old'", "if node2 fails, " + many + " would be affected. For example, vm:1000 cannot start: its disk 1000 is local",
		"warning misleading-line: 296 more findings. --all shows them.",
	} {
		require.Contains(t, strings.Join(lines, "\n"), want)
	}
	require.Len(t, r.Lines(true), 4+300)
}

func TestWorkGrowsLinearly(t *testing.T) {
	cost := func(n int) float64 {
		w := troubled(t, n)
		return testing.AllocsPerRun(1, func() { w.report() })
	}
	require.Less(t, cost(1000), 11*cost(100))
}

func BenchmarkReport(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		w := troubled(b, n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				w.report()
			}
		})
	}
}

func TestTextOfFilesStaysText(t *testing.T) {
	w := healthy(t)
	w.service().State = "a\x1b[2J\nb\u202e\xff"
	lines := w.report().Lines(false)
	require.Len(t, lines, 1)
	require.NotRegexp(t, "[\x1b\n\u202e]", lines[0])
}
