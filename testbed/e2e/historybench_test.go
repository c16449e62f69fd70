//go:build e2e

package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/node"
	"pveha/testbed/e2e/bed"
)

// beforeVariable is the environment variable with a directory that has pve-ha-crm and pve-ha-lrm of
// another commit. Without it the daemons are compared with themselves, which shows the noise.
const beforeVariable = "PVEHA_E2E_BEFORE"

// quietWindow is how long clusters at rest are watched.
const quietWindow = 5 * time.Minute

// recorded returns the bytes in the recorder of each node.
func (c *cluster) recorded() map[string]int64 {
	sizes := map[string]int64{}
	for _, n := range c.Nodes() {
		require.NoError(c.t, filepath.WalkDir(n.Disk(filepath.Join(node.DefaultStateDir, "history")), func(_ string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			if err == nil {
				sizes[n.Name] += info.Size()
			}
			return err
		}))
	}
	return sizes
}

// BenchmarkRest measures two clusters with four services at rest, side by side: one with the daemons
// of beforeVariable, and one with those under test. Times are sums over the three nodes.
func BenchmarkRest(b *testing.B) {
	clusters := map[string]*cluster{}
	for _, name := range []string{"before", "after"} {
		inner, err := lab.Boot(b.Name()+name, names, b.Logf)
		require.NoError(b, err)
		c := adopt(b, inner)
		onAll(append([]string{"systemctl", "stop"}, daemons...)...)(c)
		if dir := os.Getenv(beforeVariable); dir != "" && name == "before" {
			c.install(dir)
		}
		onAll(append([]string{"systemctl", "start"}, daemons...)...)(c)
		c.start(spread)
		clusters[name] = c
	}
	time.Sleep(quietTime)
	sizes, began := clusters["after"].recorded(), time.Now()
	first := map[string]map[string]time.Duration{"before": clusters["before"].times(), "after": clusters["after"].times()}
	time.Sleep(quietWindow)
	b.ReportMetric(0, "ns/op")
	for name, c := range clusters {
		spent := map[string]time.Duration{}
		for key, now := range c.times() {
			spent[strings.Fields(key)[1]] += now - first[name][key]
		}
		for daemon, sum := range spent {
			b.ReportMetric(100*sum.Seconds()/time.Since(began).Seconds(), name+"-"+daemon+"-%core")
		}
	}
	var grown int64
	for name, size := range clusters["after"].recorded() {
		grown += size - sizes[name]
	}
	b.ReportMetric(float64(grown), "bytes-recorded")
}

// install replaces the programs of the daemons, which must not run.
func (c *cluster) install(dir string) {
	for _, daemon := range daemons {
		program, err := os.ReadFile(filepath.Join(dir, daemon))
		require.NoError(c.t, err)
		for _, n := range c.Nodes() {
			require.NoError(c.t, os.WriteFile(n.Disk("usr/sbin/"+daemon), program, 0o755))
		}
	}
}

// BenchmarkRecordOfAFailover measures what the two other nodes record from the power cut of a node
// until its 100 guests run again.
func BenchmarkRecordOfAFailover(b *testing.B) {
	c := newCluster(b, map[string]string{"vm:100": "n1"})
	require.NoError(b, c.Ledger.Set(bed.SettingLoad, "0"))
	master := c.master()
	lost := other(master, "n1")
	for i := range 100 {
		c.add(fmt.Sprintf("vm:%d", 300+i), lost)
	}
	c.settle()
	c.awaitRefreshes()
	before := c.recorded()
	c.Node(lost).PowerCut()
	c.awaitCRM("fencing: acknowledged")
	c.settle()
	time.Sleep(quietTime)
	after, third := c.recorded(), other(master, lost)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(after[master]-before[master]), "bytes-master")
	b.ReportMetric(float64(after[third]-before[third]), "bytes-other")
	b.ReportMetric(float64(len(c.clusterLog(third))), "lines-in-cluster-log")
	b.Log(strings.Join(c.clusterLog(third), "\n"))
}
