//go:build e2e

package storage

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// TestCephLosses compares what doctor, the plugin and simulate say about a VM on the cluster's own Ceph. With -update,
// it records the answers for the unit tests of hactl/ceph.
func TestCephLosses(t *testing.T) {
	c, _ := newConvergedCluster(t)
	c.serve("sh", "-ec", `ceph osd pool create scratch 4; ceph osd pool set scratch size 2; ceph osd pool set scratch min_size 2
		ceph osd pool application enable scratch rbd; ceph osd unset-group noout osd.3`)
	for _, state := range []cephState{
		{"three copies", (*cluster).playThreeCopies},
		{"two copies", (*cluster).playTwoCopies},
		{"dead OSD", (*cluster).playDeadOSD},
		{"dead monitor", (*cluster).playDeadMonitor},
		{"silent monitors", (*cluster).playSilentMonitors},
		{"file system", (*cluster).playFileSystem},
	} {
		passed := t.Run(state.name, func(t *testing.T) {
			part := *c
			part.t = t
			part.awaitCleanCeph()
			state.play(&part)
		})
		require.True(t, passed, "the later states need a healthy Ceph")
	}
}

// lossAnswer is what all readers must say.
type lossAnswer struct {
	states      []string // one of them is that of the protection
	notSurvived []string // the nodes
	// reason and advice are patterns. Only doctor gives the advice.
	reason, advice string
	plugin         string // a pattern for the line of 'status --check'
}

var (
	protected = lossAnswer{states: []string{"protected"}, plugin: "^HA OK"}
	// endangered are the states of a cluster in which a loss would leave a guest down.
	endangered = []string{"partial", "unprotected"}
)

const pluginWarns = "^HA WARNING"

// awaitLossAnswer waits, because Ceph needs some seconds to notice a change, and may be too slow on a busy machine.
func (c *cluster) awaitLossAnswer(want lossAnswer) {
	c.t.Helper()
	for _, ask := range []func(lossAnswer) error{c.simulateAgrees, c.doctorAgrees, c.pluginAgrees} {
		c.eventually("the answer", func() (bool, error) {
			err := ask(want)
			return err == nil, err
		})
	}
}

// report runs a command of ha-manager whose exit status may be part of its answer, and returns its standard output.
func (c *cluster) report(args string) string {
	began := time.Now()
	out := c.run(spare, "sh", "-c", "ha-manager "+args+" 2>/dev/null || true")
	c.t.Logf("MEASURED %s: %.1f s", args, time.Since(began).Seconds())
	return out
}

func (c *cluster) simulateAgrees(want lossAnswer) error {
	text := c.report("simulate --each")
	var notSurvived []string
	for _, node := range names {
		if strings.Contains(text, node+": NOT survived") {
			notSurvived = append(notSurvived, node)
		}
	}
	line := strings.Join(strings.Fields(text), " ")
	namesCeph := strings.Contains(line, "Ceph")
	if !slices.Equal(notSurvived, want.notSurvived) || !regexp.MustCompile(want.reason).MatchString(line) || namesCeph != (want.reason != "") {
		return fmt.Errorf("simulate says:\n%s", text)
	}
	c.t.Log(text)
	return nil
}

func (c *cluster) doctorAgrees(want lossAnswer) error {
	text := c.report("doctor --json")
	var report struct{ Protection struct{ State string } }
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		return err
	}
	explains := regexp.MustCompile(want.reason).MatchString(text) && regexp.MustCompile(want.advice).MatchString(text)
	if !slices.Contains(want.states, report.Protection.State) || !explains {
		return fmt.Errorf("doctor says:\n%s", text)
	}
	c.t.Log(c.run(spare, "sh", "-c", "ha-manager doctor 2>&1 || true"))
	return nil
}

func (c *cluster) pluginAgrees(want lossAnswer) error {
	line := c.report("status --check")
	if !regexp.MustCompile(want.plugin).MatchString(line) {
		return fmt.Errorf("the plugin says: %s", line)
	}
	c.t.Log(line)
	return nil
}

// recordLosses waits until the loss of exactly these nodes would block a storage, and records the answers.
func (c *cluster) recordLosses(recording string, storage ceph.Storage, blocking ...string) {
	c.t.Helper()
	losses := [][]string{{"n1"}, {"n2"}, {"n3"}}
	var recorder *cephRecorder
	c.eventually("the impacts for "+recording, func() (bool, error) {
		recorder = c.newCephRecorder()
		for i, impacts := range recorder.client().Losses(c.t.Context(), map[string]ceph.Storage{"used": storage}, losses) {
			impact, node := impacts["used"], losses[i][0]
			if impact.Doubt != "" || (impact.Failure != "") != slices.Contains(blocking, node) {
				return false, fmt.Errorf("%s: %+v", node, impact)
			}
		}
		return true, nil
	})
	recorder.save("loss-" + recording)
}

var poolOfVM = ceph.Storage{Pools: []string{"rbd"}}

// Ceph refuses to stop the OSDs of a node, but only for a pool that no guest uses.
func (c *cluster) playThreeCopies() {
	_, err := c.server.Run("ceph", "osd", "ok-to-stop", "2", "3")
	require.ErrorContains(c.t, err, "EBUSY")
	c.awaitLossAnswer(protected)
	c.recordLosses("healthy", poolOfVM)
}

func (c *cluster) playTwoCopies() {
	const advice = "ceph osd pool set rbd size 3"
	c.serve("sh", "-ec", "ceph osd pool set rbd size 2; ceph osd pool set rbd min_size 2")
	c.awaitLossAnswer(lossAnswer{endangered, names, `pool 'rbd' \(size 2, min_size 2\)`, advice, pluginWarns})
	c.serve(strings.Fields(advice)...)
	c.awaitCleanCeph()
	c.awaitLossAnswer(protected)
}

// The OSD misses some writes, and then returns while recovery is held back. Its copies do not count before they are complete.
func (c *cluster) playDeadOSD() {
	c.serve("sh", "-ec", "ceph osd set norecover; ceph config set osd osd_async_recovery_min_cost 1000000")
	c.cephUnit("n2", "stop", "osd.1")
	c.awaitHealthCheck("OSD_DOWN")
	c.awaitLossAnswer(lossAnswer{endangered, []string{"n1", "n3"}, `pool 'rbd' \(size 3, min_size 2\)`, "OSDs that are down", pluginWarns})
	c.recordLosses("osd-down", poolOfVM, "n1", "n3")

	c.serve("rados", "--pool", "rbd", "bench", "2", "write", "-b", "4096", "-t", "2", "--no-cleanup")
	c.cephUnit("n2", "start", "osd.1")
	c.eventually("all groups have their OSDs", func() (bool, error) {
		groups := c.ceph("pg", "ls-by-pool", "rbd")
		return strings.Contains(groups, "degraded") && !strings.Contains(groups, "undersized") && !strings.Contains(groups, "peering"), nil
	})
	c.awaitLossAnswer(lossAnswer{endangered, []string{"n1", "n3"}, "Ceph cannot spare osd.0 ", "finish its recovery", pluginWarns})
	c.recordLosses("recovering", poolOfVM, "n1", "n3")

	c.ceph("osd", "unset", "norecover")
	c.awaitCleanCeph()
	c.awaitLossAnswer(protected)
}

func (c *cluster) playDeadMonitor() {
	c.cephUnit("n2", "stop", "mon.n2")
	c.awaitHealthCheck("MON_DOWN")
	c.awaitLossAnswer(lossAnswer{endangered, []string{"n1", "n3"}, "Ceph cannot spare mon.n1 ", "monitors that are down", pluginWarns})
	c.recordLosses("monitor-down", poolOfVM, "n1", "n3")
	c.cephUnit("n2", "start", "mon.n2")
}

func (c *cluster) playSilentMonitors() {
	c.signalMonitors("STOP")
	defer c.signalMonitors("CONT")
	c.awaitLossAnswer(lossAnswer{states: []string{"unknown"}, reason: "Ceph has not answered within", advice: "ceph status", plugin: "^HA OK.*protection unknown.*Ceph"})
	left, _ := c.Node(spare).Run("pgrep", "--list-full", "--full", "bin/ceph .*--format json")
	require.Empty(c.t, left)
}

func (c *cluster) playFileSystem() {
	fileSystem := ceph.Storage{IsCephFS: true}
	c.serve("sh", "-ec", "ceph osd pool create files 2; ceph osd pool create metadata 2; ceph fs new cephfs metadata files")
	c.run("n3", "add-ceph", "mds")
	c.recordLosses("one-metadata-server", fileSystem, "n3")
	c.run("n1", "add-ceph", "mds")
	c.recordLosses("two-metadata-servers", fileSystem)
}
