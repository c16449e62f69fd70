//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl/historyquery"
	"pveha/hactl/timeline"
	"pveha/internal/history"
)

// connectSSH lets the nodes reach each other's records.
func (c *cluster) connectSSH() {
	c.t.Helper()
	c.awaitQuorum()
	require.NoError(c.t, c.ConnectSSH())
	c.ssh = true
}

// history returns what ha-manager history tells on a node: from its own record, or after connectSSH
// from all that it can get.
func (c *cluster) history(node string, args ...string) []timeline.Line {
	c.t.Helper()
	if !c.ssh {
		args = append(args, "--local")
	}
	out := c.run(node, append([]string{"ha-manager", "history", "--json"}, args...)...)
	var report historyquery.Report
	require.NoError(c.t, json.Unmarshal([]byte(out), &report), out)
	return report.Lines
}

// brief returns a line as the tests write it: "moved vm:100 n1>n2 (command by root@pam on n1)".
func brief(l timeline.Line) string {
	text := strings.Join(strings.Fields(fmt.Sprint(l.What, " ", l.SID, " ", strings.TrimPrefix(l.From+">"+l.Node, ">"))), " ")
	cause := string(l.Cause)
	if l.Issuer != "" {
		cause = strings.TrimSpace(cause + " by " + l.Issuer)
	}
	if cause != "" {
		text += " (" + cause + ")"
	}
	return text
}

// historyShows waits until a node tells just these lines about a node or service, among those of the same
// kinds, and returns them. It has to wait because each recorder writes in its own time.
func (c *cluster) historyShows(node, subject string, want ...string) (lines []timeline.Line) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%s tells %q", node, want), func() (bool, error) {
		var got, all []string
		lines = nil
		for _, l := range c.history(node, subject) {
			all = append(all, l.Time.Format(time.TimeOnly)+" "+l.Text)
			wanted := slices.ContainsFunc(want, func(w string) bool { return strings.HasPrefix(w, string(l.What)+" ") })
			if wanted && cmp.Or(string(l.SID), l.Node) == subject {
				lines, got = append(lines, l), append(got, brief(l))
			}
		}
		if !slices.Equal(want, got) {
			time.Sleep(time.Second / 2) // each poll starts processes on all nodes
			return false, fmt.Errorf("it tells %q:\n%s", got, strings.Join(all, "\n"))
		}
		return true, nil
	})
	return lines
}

// showsFailover checks that the master tells one fence of a node, and the recovery of its VM.
func (c *cluster) showsFailover(node string, method fence.Method) {
	c.t.Helper()
	master, guest := c.master(), guestOn(node)
	fenced := c.historyShows(master, node, fmt.Sprintf("fenced %s (%s)", node, method))
	moved := c.historyShows(master, guest, fmt.Sprintf("moved %s %s>%s (recovery)", guest, node, c.place(guest)))
	require.False(c.t, moved[0].Time.Before(fenced[0].Time))
}

// fencingMethodOf returns the method of a fencing by the journal. Without devices it depends on whether the
// master had yet seen the node keep its lock.
func (c *cluster) fencingMethodOf(node string) fence.Method {
	c.awaitCRM("acknowledged - got agent lock for node '%s'", node) // the copy of the journal may be late
	if c.crmSaid(fmt.Sprintf("took the lock of node '%s' before it expired (by %s)", node, fence.BySelfFencing.Name())).IsZero() {
		return fence.ByLock
	}
	return fence.BySelfFencing
}

// showsDown checks that a node tells that it went down once, and returns its words.
func (c *cluster) showsDown(node string, cause history.Cause) string {
	c.t.Helper()
	return c.historyShows(node, node, fmt.Sprintf("down %s (%s)", node, cause))[0].Text
}

// neverShows checks that a node has no line of these kinds.
func (c *cluster) neverShows(node string, kinds ...timeline.What) {
	c.t.Helper()
	for _, l := range c.history(node) {
		require.NotContains(c.t, kinds, l.What, l.Text)
	}
}

// clusterLog returns the lines of the CRM in the cluster log of a node, the oldest first, each behind
// its priority.
func (c *cluster) clusterLog(node string) (lines []string) {
	c.t.Helper()
	var log struct {
		Data []struct {
			Pri      int
			Tag, Msg string
		}
	}
	require.NoError(c.t, json.Unmarshal([]byte(strings.TrimRight(c.run(node, "cat", "/etc/pve/.clusterlog"), "\x00")), &log))
	for _, e := range slices.Backward(log.Data) {
		if e.Tag == "pve-ha-crm" {
			lines = append(lines, fmt.Sprint(e.Pri, " ", e.Msg))
		}
	}
	return lines
}

// logs waits for a line in the cluster log of a node.
func (c *cluster) logs(node, format string, args ...any) {
	c.t.Helper()
	want := fmt.Sprintf(format, args...)
	c.eventually("the cluster log has: "+want, func() (bool, error) {
		lines := c.clusterLog(node)
		if !slices.Contains(lines, want) {
			return false, fmt.Errorf("it has %q", lines)
		}
		return true, nil
	})
}
