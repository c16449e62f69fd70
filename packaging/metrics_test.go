//go:build deb

package packaging

import (
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

const (
	collectorDir = "/var/lib/prometheus/node-exporter"
	metricsFile  = collectorDir + "/pve-ha.prom"
)

// sum adds up the series that a pattern finds in the files of the nodes.
func (c *cluster) sum(pattern string, nodes ...string) (total float64, err error) {
	for _, n := range nodes {
		text, err := c.Node(n).Run("cat", metricsFile)
		if err != nil {
			return 0, err
		}
		found := regexp.MustCompile(`(?m)^pveha_`+pattern+`.* (\S+)$`).FindAllStringSubmatch(text, -1)
		if found == nil {
			return 0, fmt.Errorf("%s has no %s", n, pattern)
		}
		for _, m := range found {
			value, err := strconv.ParseFloat(m[1], 64)
			if err != nil {
				return 0, err
			}
			total += value
		}
	}
	return total, nil
}

// exports waits until the timers have written these sums.
func (c *cluster) exports(want map[string]float64, nodes ...string) {
	c.t.Helper()
	c.eventually("metrics", func() (bool, error) {
		got := map[string]float64{}
		for pattern := range want {
			var err error
			if got[pattern], err = c.sum(pattern, nodes...); err != nil {
				return false, err
			}
		}
		if !maps.Equal(want, got) {
			return false, fmt.Errorf("want %v, got %v", want, got)
		}
		return true, nil
	})
}

// The master is lost: the recovery is timed although no master saw all of it.
func TestTimerExportsAFailover(t *testing.T) {
	t.Parallel()
	nodes := []string{"n1", "n2", "n3"}
	c := newCluster(t, nodes, map[string]string{"vm:101": "n1", "vm:102": "n2", "vm:103": "n3"})
	for _, n := range nodes {
		c.run(n, "dpkg", "-i", nativeFile(firstNative))
		c.installStandIns(n)
		c.settle()
	}
	for _, n := range nodes {
		require.Equal(t, "ActiveState=inactive\nUnitFileState=disabled\n",
			c.run(n, "systemctl", "show", "-p", "ActiveState", "-p", "UnitFileState", "pve-ha-metrics.timer"))
		c.run(n, "mkdir", "-p", collectorDir)
		c.run(n, "systemctl", "enable", "--now", "pve-ha-metrics.timer")
	}
	c.exports(map[string]float64{
		`up\{`: 3, "check_status": 0, "part_failed": 0, "fences_total": 0, "recoveries_total": 0, "restarts_total": 0, "service_unguarded": 0, "survives_loss": 9,
	}, nodes...)

	status, err := c.status()
	require.NoError(t, err)
	lost, rest, guest := status.MasterNode, []string{}, "vm:10"+status.MasterNode[1:]
	for _, n := range nodes {
		if n != lost {
			rest = append(rest, n)
		}
	}
	cut := time.Now()
	c.Node(lost).PowerCut()
	c.eventually("the recovery", func() (bool, error) {
		status, err := c.status()
		if err != nil {
			return false, err
		}
		s := status.ServiceStatus[ha.SID(guest)]
		c.places[guest] = s.Node
		return s.Node != lost && s.Running, nil
	})
	took := time.Since(cut).Seconds()
	c.exports(map[string]float64{
		"fences_total": 1, `fences_total.*id="node/` + lost: 1, `moves_total.*"recovery"`: 1, "recoveries_total": 1, "recovery_duration_seconds_count": 1,
		"restarts_total": 0, "node_online": 4, "survives_loss": 0, "check_status": 2,
	}, rest...)
	timed, err := c.sum("recovery_duration_seconds_sum", rest...)
	require.NoError(t, err)
	require.InEpsilon(t, took, timed, 0.3)
	rounds, err := c.sum("round_duration_seconds_count", rest...)
	require.NoError(t, err)
	require.Positive(t, rounds)
	n := c.places[guest]
	t.Logf("MEASURED recovery: %.1f s, and %.1f s by the metrics\n%s", took, timed, c.shell(n, "grep -e round -e fences.*1$ "+metricsFile))
	require.NotContains(t, c.run(n, "journalctl", "-q", "-u", "pve-ha-metrics.service"), "Starting")

	require.NoError(t, c.Boot(lost))
	c.eventually("its return", func() (bool, error) {
		_, err := c.Node(n).Run("ha-manager", "status", "--check")
		return err == nil, err
	})
	c.run(n, "dpkg", "-r", "pve-ha-go")
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	require.Equal(t, "ActiveState=active\nUnitFileState=enabled\n",
		c.run(n, "systemctl", "show", "-p", "ActiveState", "-p", "UnitFileState", "pve-ha-metrics.timer"), "a removal forgets no choice")
	c.run(n, "dpkg", "-P", "pve-ha-go")
	require.Empty(t, c.shell(n, "systemctl list-units --all --no-legend 'pve-ha-metrics*'; ls -A "+collectorDir+
		"; find /etc/systemd /usr/lib/systemd /var/lib/systemd -name '*pve-ha-metrics*'; ls /run/*.counts 2>/dev/null || true"))
}
