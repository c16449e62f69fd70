package hactl

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/hactl/doctor"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/fencedrill"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/profile"
	"pveha/hactl/report"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/recorder"
	"pveha/testbed/kit/released"
)

func TestReleasedCommandsAndOptions(t *testing.T) {
	released.Offered(t, "ha-manager-options.txt", released.Options(&program))
}

// AllowUnits cannot be undone, so the test runs in a process of its own.
func TestReleasedOptionsOnEtcd(t *testing.T) {
	const alone = "PVEHA_TEST_ALLOWS_UNITS"
	if os.Getenv(alone) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), alone+"=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	AllowUnits()
	released.Offered(t, "ha-manager-etcd-options.txt", released.Options(&program))
}

// The JSON of the commands that the Perl stack has too is in the recordings of compat/internal/cli.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "ha-manager-json.txt", slices.Concat(
		released.Keys[commands.StatusReport]("status"),
		released.Keys[commands.ExplainReport]("explain"),
		released.Keys[commands.Prediction]("simulate"),
		released.Keys[historyquery.Report]("history"),
		released.Keys[doctor.Report]("doctor"),
		released.Keys[commands.FenceStatusReport]("fence status"),
		released.Keys[commands.UnreadReport]("status --watch"),
		released.Keys[commands.EachReport]("simulate --each"),
		released.Keys[commands.Prediction]("--dry-run"),
		released.Keys[timeline.Line]("history --follow"),
		released.Keys[commands.LintReport]("lint"),
		released.Keys[commands.FenceTestReport]("fence test"),
		released.Keys[commands.WatchdogReport]("watchdog status"),
		released.Keys[commands.ShutdownPreview]("cluster shutdown --dry-run"),
		released.Keys[commands.MetricsReport]("metrics"),
		released.Keys[cli.Outcome]("a command that changes something"),
		released.Keys[commands.DrainAnswer]("node drain, node return and cluster reboot"),
		released.Keys[commands.AgentList]("fence agent list"),
		released.Keys[fenceconfig.Agent]("fence agent show"),
		released.Keys[commands.DeviceList]("fence device list"),
		released.Keys[commands.DeviceTestReport]("fence device test"),
		released.Keys[commands.FenceOptionList]("fence options show"),
		released.Keys[fencedrill.Plan]("fence drill --dry-run"),
		released.Keys[[]fencecheck.Reply]("fence agent query"),
		released.Keys[commands.ProfileReport]("watchdog profile"),
		released.Keys[ha.NodeReport]("doctor --local"),
		policyKeys(t),
		togetherKeys(t),
	))
}

// togetherKeys describes the rows of "together list", whose values are all strings.
func togetherKeys(t *testing.T) (lines []string) {
	m := policyLab()
	m.must(t, "together add shop --resources 101,100")
	var rows []map[string]string
	require.NoError(t, json.Unmarshal([]byte(m.must(t, "together list --output-format json").stdout), &rows))
	require.NotEmpty(t, rows)
	for key := range rows[0] {
		lines = append(lines, "together list: []."+key+" is a string")
	}
	return lines
}

// policyKeys describes the rows of "policy list", which have no type, for the policies of the releases.
func policyKeys(t *testing.T) (lines []string) {
	released.Files(t, "go-policies.cfg", func(t *testing.T, stored []byte) {
		m := policyLab()
		m.Files[policyFile] = string(stored)
		require.Equal(t, "ct:200 vm:101", m.appliesTo(t, "")["shop"], "the guests still have their marks")
		lines = append(lines, listedPolicyKeys(t, m)...)
	})
	released.Files(t, "go-policies-pools.cfg", func(t *testing.T, stored []byte) {
		lines = append(lines, listedPolicyKeys(t, labWithPools(stored))...)
	})
	return lines
}

func listedPolicyKeys(t *testing.T, m *Memory) (lines []string) {
	var rows []map[string]json.RawMessage
	require.NoError(t, json.Unmarshal([]byte(m.must(t, "policy list --output-format json").stdout), &rows))
	for _, row := range rows {
		for key, value := range row {
			kind := cmp.Or(map[byte]string{'"': "string", '[': "list", '{': "map", 't': "boolean", 'f': "boolean", 'n': "null"}[value[0]], "number")
			lines = append(lines, fmt.Sprintf("policy list: [].%s of the type %s is a %s", key, row["type"], kind))
		}
	}
	return lines
}

func labWithPools(policies []byte) *Memory {
	m := policyLab()
	m.Files[store.UserFile] = "pool:shop::100::\npool:shop/web::101,200::\n"
	m.Files[policyFile] = string(policies)
	return m
}

func TestReleasedPoliciesSelectPools(t *testing.T) {
	released.Files(t, "go-policies-pools.cfg", func(t *testing.T, stored []byte) {
		m := labWithPools(stored)
		m.must(t, "policy remove pair") // it takes vm:101 from the pool
		require.Equal(t, map[string]string{"web": "ct:200 vm:101", "again": "vm:100"}, m.appliesTo(t, ""))
	})
}

func TestReleasedMetrics(t *testing.T) {
	var today []string
	for _, f := range metrics.Described() {
		today = append(today, fmt.Sprintf("%s is a %s", f.Name, f.Type))
		for _, label := range f.Labels {
			today = append(today, f.Name+" has the label "+label)
		}
	}
	released.Offered(t, "metrics.txt", today)
}

func TestReleasedExitCodes(t *testing.T) {
	var today []string
	note := func(cluster string, m *Memory, calls ...string) {
		for _, call := range calls {
			today = append(today, fmt.Sprintf("%s: %s exits with %d", cluster, call, m.call(strings.Fields(call)...).exit))
		}
	}
	note("healthy", lab(), "status", "status --json", "config", "lint", "fence status", "fence test node1",
		"add vm:102", "add vm:100", "migrate vm:100 node2", "status --dance", "dance")
	broken := lab()
	broken.Files["ha/resources.cfg"] += "nonsense\n"
	note("with a wrong line", broken, "lint", "status")
	alone := lab()
	alone.HasQuorum = false
	note("without quorum", alone, "status")
	note("with policies", policyLab(), "policy add retry again --all", "policy add order again --all", "policy set again --tries 2",
		"policy list", "policy remove again", "policy remove missing", "policy add health alive")
	calls := []string{"status --check", "status --json", "doctor", "doctor --json", "metrics"}
	note("watched", watchedLab(nil), append(calls, "fence confirm node2 --yes")...)
	note("with a silent master", watchedLab(func(c watched) { c.manager.Timestamp -= 600 }), calls...)
	note("with an idle node offline", watchedLab(func(c watched) { c.Offline, c.manager.NodeStatus["node3"] = []string{"node3"}, ha.NodeUnknown }), calls[0])
	note("with a damaged status", watchedLab(damageLRM), calls...)
	note("without pmxcfs", watchedLab(func(c watched) { c.AccessErr = cli.ErrUnreachable }), calls...)
	note("with a master that does nothing", watchedLab(nil), "cluster start", "cluster shutdown --timeout 60")
	note("with policies", policyLab(), "together add shop --resources 101,100,200", "together add lonely --resources 100", "help", "status --help")
	note("with a warning", labWithUnknownGroup(), "risk accept group-names 100 --reason later", "risk accept runs-twice 100 --reason later",
		"risk list", "risk remove group-names vm:100", "risk remove group-names vm:101")
	note("booted alone", aloneLab(), "status --check", "fence confirm node2 --yes")
	note("watched", watchedLab(nil), "cluster shutdown --dry-run")
	note("booted alone", aloneLab(), "fence confirm node2 --dry-run", "fence confirm node2 --dry-run --json")
	note("with policies", policyLab(), "together list", "policy add health follow --all --move-after 30", "policy set follow --move-after 3601")
	note("with two warnings", labWithUnknownGroup(), "risk accept group-names vm:100,vm:101 --reason later", "risk remove group-names vm:100,vm:101")
	note("with policies", policyLab(), "policy add spread web --all", "policy add spread shop --pool missing")
	note("without a link", watchedLab(linkDown("node2")), "risk accept no-link node2/vmbr0 --reason later", "risk remove no-link node2/vmbr0")
	note("with fence agents", deviceLab(t), "fence agent list", "fence agent show fence_bmc", "fence agent show fence_missing",
		"fence device add pdu fence_test ip=192.0.2.21 node=node1 plug=1", "fence device add other fence_missing node=node1",
		"fence device list", "fence device set pdu ip=192.0.2.22", "fence device connect pdu node2 plug=2", "fence device disconnect pdu node2",
		"fence device test missing", "fence device remove pdu", "fence device remove missing",
		"fence options show", "fence options set --delay 5", "fence options set --delay soon")
	note("with fence agents", deviceLab(t), "fence agent query", "fence device clear missing")
	note("with fence devices", fencedLab(t), "fence test node1 --local", "fence device test ipmi --local", "fence device clear ipmi")
	const testBMC = "fence device test ipmi --agent fence_bmc password=- node=node1 ip=192.0.2.11"
	for state, password := range map[string]string{"with the right password": "s3cret", "with a wrong password": "wr0ng"} {
		today = append(today, fmt.Sprintf("%s: %s exits with %d", state, testBMC, deviceLab(t).pipe(password, testBMC).exit))
	}
	note("with fence devices", fencedLab(t), "fence device trust ipmi --yes", "fence device trust ipmi --revoke --node node2",
		"fence device trust missing --yes", "fence device trust pdu --node node1 --yes")
	note("with a miswired device", labWithMiswiredDevice(t), "fence device trust ipmi --yes", "fence device clear ipmi",
		"fence device clear ipmi --rewired")
	note("watched", watchedLab(nil), "doctor --local", "doctor --local --json")
	note("with an unplanned boot", labWithUnplannedBoot(600), "doctor", "risk accept unplanned-boot node2 --reason later",
		"risk accept unplanned-boot node3 --reason later", "risk remove unplanned-boot node2")
	withFailingDog, _ := drillLab()
	note("with a watchdog that does not reset", withFailingDog, "watchdog drill --repaired --yes")
	today = slices.Concat(today, profileExits(t), reportExits(t))
	released.Offered(t, "ha-manager-exits.txt", today,
		// By the guidelines for plugins, a service that does not answer is critical.
		released.Corrected{Was: "without pmxcfs: status --check exits with 3", Is: "without pmxcfs: status --check exits with 2"})
}

// labWithMiswiredDevice returns a cluster in which node2 has outlasted a power-off by the device ipmi.
func labWithMiswiredDevice(t *testing.T) *Memory {
	m := fencedLab(t)
	devices, err := hacfg.ParseFenceStrictly("", []byte(m.Files[store.FenceFile]))
	require.NoError(t, err)
	settings := fencestate.Fingerprint("node2", devices.Levels("node2")[0].Commands...)
	var state fencestate.State
	state.Refute(fencestate.OffReport{Device: "ipmi", Node: "node2", Settings: settings})
	m.setFenceState(t, state)
	return m
}

func labWithUnplannedBoot(ago ha.Epoch) *Memory {
	return watchedLab(func(c watched) {
		status := c.lrm["node2"]
		status.UnplannedBoot = ha.UnplannedBoot{Time: status.Timestamp - ago, Cause: "the watchdog expired"}
	})
}

func profileExits(t *testing.T) (lines []string) {
	note := func(cluster string, l *profileLab, calls ...string) {
		for _, call := range calls {
			lines = append(lines, fmt.Sprintf("%s: watchdog profile %s exits with %d", cluster, call, l.run(t, call).exit))
		}
	}
	note("observed for long", newProfileLab(), "--json", "fast --dry-run", "fast", "default", "fastest")
	young := newProfileLab()
	young.report("node2").Observed = 0
	note("with a new node", young, "fast --dry-run", "fast", "fast --json", "fast --accept observation:node2", "fast --accept nonsense")
	return lines
}

func reportExits(t *testing.T) (lines []string) {
	dir := t.TempDir()
	note := func(cluster string, m *Memory, file string, options ...string) {
		env := m.Env()
		env.Report = &report.Machine{} // without patience, it runs no program
		call := append([]string{"report", filepath.Join(dir, file)}, options...)
		exit := Run(t.Context(), env, Stdio{Out: io.Discard, Err: io.Discard}, call)
		lines = append(lines, fmt.Sprintf("%s: %s exits with %d", cluster, strings.Join(append([]string{"report", file}, options...), " "), exit))
	}
	note("healthy", lab(), "first.tar.gz")
	note("with that file", lab(), "first.tar.gz")
	note("healthy", lab(), "second.tar.gz", "--since", "1h", "--json")
	note("without pmxcfs", watchedLab(func(c watched) { c.AccessErr = cli.ErrUnreachable }), "third.tar.gz")
	return lines
}

// labWithUnknownGroup returns a cluster in which doctor warns about two guests.
func labWithUnknownGroup() *Memory {
	m := soundLab()
	m.Files["ha/resources.cfg"] = "vm: 100\n\tgroup old\n\nvm: 101\n\tgroup old\n"
	return m
}

func TestReleasedRisksStayAccepted(t *testing.T) {
	released.Files(t, "go-risks.cfg", func(t *testing.T, stored []byte) {
		m := labWithUnknownGroup()
		require.NotZero(t, m.call("doctor").exit)
		m.Files["ha/go-risks.cfg"] = string(stored)
		m.must(t, "doctor")
		listed := m.callIn(t.Context(), Stdio{Getenv: utf8Locale}, "risk", "list", "--json")
		released.Whole(t, []byte(`[
{"check": "group-names", "subject": "vm:100", "reason": "café: 100% a test # guest"},
{"check": "group-names", "subject": "vm:101", "reason": "Later."}
]`), []byte(listed.stdout))
	})
}

// The daemons that wait for a confirmation may be of the release, so it must have all that they read.
func TestReleasedBarrierQuestionIsConfirmed(t *testing.T) {
	const questionsFile, confirmationFile = "ha/go-roll-call", "ha/go-confirmed-node2"
	released.Dirs(t, "roll-call", func(t *testing.T, dir string) {
		questions, err := os.ReadFile(filepath.Join(dir, questionsFile))
		require.NoError(t, err)
		stored, err := os.ReadFile(filepath.Join(dir, confirmationFile))
		require.NoError(t, err)
		var given ha.Confirmation
		require.NoError(t, json.Unmarshal(stored, &given))

		m := aloneLab(func(c watched) { c.lrm["node1"].Timestamp = given.Time })
		m.Time = time.Unix(int64(given.Time), 0)
		m.Files[questionsFile] = string(questions)
		m.must(t, "fence confirm node2 --yes")
		released.Whole(t, stored, []byte(m.Files[confirmationFile]))
	})
}

func TestReleasedRisksOnNodesStayAccepted(t *testing.T) {
	released.Files(t, "go-risks-on-nodes.cfg", func(t *testing.T, stored []byte) {
		m := watchedLab(func(c watched) {
			linkDown("node2")(c)
			inQEMUState("paused")(c)
		})
		require.NotZero(t, m.call("status", "--check").exit)
		m.Files[store.RisksFile] = string(stored)
		m.must(t, "status --check")
		released.Whole(t, []byte(`[
{"check": "no-link", "subject": "node2/vmbr0", "reason": "Unplugged."},
{"check": "guest-paused", "subject": "vm:100", "reason": "Debugging."}
]`), []byte(m.must(t, "risk list --json").stdout))
	})
}

// The directory has the files of /etc/pve. The device ipmi has one password, and another for node3.
func TestReleasedFenceDevicesKeepTheirPasswords(t *testing.T) {
	const passwordOfNode3 = "priv/ha-fence/ipmi.1@node3.password"
	released.Dirs(t, "fence-devices", func(t *testing.T, dir string) {
		m := deviceLab(t)
		for _, name := range []string{store.FenceFile, store.FenceOptionsFile, storedPassword, passwordOfNode3} {
			stored, err := fs.ReadFile(os.DirFS(dir), name)
			require.NoError(t, err)
			m.Files[name] = string(stored)
		}
		devices := m.devices(t).Devices
		require.Len(t, devices, 3)
		require.Contains(t, devices[0].Settings, fenceconfig.Setting{Name: "password", Hidden: true})
		_, options := m.fenceOptions(t)
		require.Equal(t, "60", options["timeout"].Value)

		before := m.Files[store.FenceFile]
		m.must(t, "fence device set ipmi username=other")
		require.Equal(t, strings.Replace(before, "username=fence", "username=other", 1), m.Files[store.FenceFile])

		m.must(t, "fence device disconnect ipmi node3")
		require.NotContains(t, m.Files, passwordOfNode3)
		require.Equal(t, "invented pass#1\n", m.Files[storedPassword])
	})
}

// "fence test" on a node of the release sends the queries, and reads the replies.
func TestReleasedFenceQueriesAreAnswered(t *testing.T) {
	released.Dirs(t, "fence-queries", func(t *testing.T, dir string) {
		queries, err := fs.ReadFile(os.DirFS(dir), "queries.json")
		require.NoError(t, err)
		var batch fencecheck.Batch
		require.NoError(t, json.Unmarshal(queries, &batch))
		released.Again(t, queries, batch)

		stored, err := fs.ReadFile(os.DirFS(dir), "replies.json")
		require.NoError(t, err)
		var then, today []*fencecheck.Reply
		require.NoError(t, json.Unmarshal(stored, &then))
		released.Again(t, stored, then)

		answered := deviceLab(t).mustPipe(t, string(queries), "fence agent query")
		require.NoError(t, json.Unmarshal([]byte(answered.stdout), &today))
		require.Equal(t, verdicts(then), verdicts(today))
	})
}

// verdicts describes replies without the wording of their errors.
func verdicts(replies []*fencecheck.Reply) (words []string) {
	for _, reply := range replies {
		switch {
		case reply == nil:
			words = append(words, "not asked")
		case reply.Error != "":
			words = append(words, "failed")
		case reply.Off:
			words = append(words, "off")
		default:
			words = append(words, "on")
		}
	}
	return words
}

func TestReleasedShutdownNamesItsUser(t *testing.T) {
	released.Files(t, "go-shutdown-user", func(t *testing.T, stored []byte) {
		const deadline = 1795296579
		o := newOutageLab()
		o.step(ha.ClusterOff, ha.Stopped, ha.Freeze)()
		o.status.Proofs.Cluster.Deadline = deadline
		o.write()
		o.Files[store.ShutdownUserFile] = string(stored)
		var status commands.StatusReport
		require.NoError(t, json.Unmarshal([]byte(o.call("status", "--json").stdout), &status))
		require.Equal(t, "root", status.Cluster.By)
	})
}

// describeExport returns the lines of "history" for an export.
func describeExport(t *testing.T, export []byte) string {
	events, err := recorder.Decode(bytes.NewReader(export), recorder.Filter{})
	require.NoError(t, err)
	var text strings.Builder
	for _, line := range timeline.Build(events) {
		fmt.Fprintln(&text, line.Text)
	}
	return text.String()
}

func TestReleasedEventsAreDescribed(t *testing.T) {
	released.Files(t, "drain-remarks.export", func(t *testing.T, stored []byte) {
		require.Contains(t, describeExport(t, stored), "node2 is drained: no guest runs there")
	})
	released.Files(t, "history-spread.export", func(t *testing.T, stored []byte) {
		text := describeExport(t, stored)
		require.Contains(t, text, "spread policy")
		require.Contains(t, text, "memory")
	})
	// The LRM of node2 has missed the command, and has seen only that it was withdrawn.
	released.Files(t, "history-suspended.export", func(t *testing.T, stored []byte) {
		text := describeExport(t, stored)
		require.Contains(t, text, "vm:102 relocates from node2 to node1")
		require.Equal(t, 1, strings.Count(text, "vm:102 relocates"), text)
		require.NotContains(t, text, "no node")
	})
}

func TestReleasedFaultsAreDescribed(t *testing.T) {
	for name, want := range map[string][]string{
		"crashes.export":            {"has crashed and was started again"},
		"fence-drills.export":       {"drill of node2"},
		"history-misgivings.export": {"vm:103 failed to move from node2 to node1: the task has failed"},
		"history-miswired.export":   {"suspended"},
		"history-disks.export":      {"node2, which has its disks"},
		"history-steered.export":    {"node3 is in maintenance"},
		"hung-pmxcfs.export":        {"pmxcfs on node 'n3' hangs"},
		"unplanned-boots.export":    {"came close to a reset", "panic: no such guest", "probably killed", "exited without closing"},
	} {
		released.Files(t, name, func(t *testing.T, stored []byte) {
			text := describeExport(t, stored)
			for _, part := range want {
				require.Contains(t, text, part)
			}
		})
	}
}

func TestReleasedBootStaysAcknowledged(t *testing.T) {
	released.Files(t, "go-risks-boot.cfg", func(t *testing.T, stored []byte) {
		findings := func(ago ha.Epoch) string {
			m := labWithUnplannedBoot(ago)
			m.Files[store.RisksFile] = string(stored)
			return m.call("doctor").stdout
		}
		require.NotRegexp(t, "unplanned-boot|risks-file", findings(600))
		require.Contains(t, findings(60), "warning unplanned-boot", "that is a later boot")
	})
}

// In the report, the node has been observed for nine days, and has copied the profile but not booted since.
func TestReleasedProfileIsPlannedFromAReport(t *testing.T) {
	l := newProfileLab()
	released.Files(t, "go-watchdog-profile", func(_ *testing.T, stored []byte) { l.Files[store.WatchdogProfileFile] = string(stored) })
	released.Files(t, "lrm_status-report", func(t *testing.T, stored []byte) {
		status, err := ha.ParseLRMStatus("lrm_status", stored)
		require.NoError(t, err)
		l.lrms["node2"].Fitness.Report = status.Fitness.Report
		var plan commands.ProfileReport
		require.NoError(t, json.Unmarshal([]byte(l.run(t, "--json").stdout), &plan))
		require.Equal(t, "fast", plan.Stored)
		node2 := plan.Nodes[1]
		require.Equal(t, profile.Pending, node2.State)
		require.Equal(t, ha.Seconds(9*24*60*60), node2.Observed)
		require.Equal(t, []string{"WATCHDOG_DEVICE_TIMEOUT=10"}, node2.Overrides)
	})
}
