package doctor

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"strings"

	"pveha/hactl/profile"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/release"
	"pveha/internal/store"
)

// The checks marked [Local] examine one machine. Its LRM runs them through [ExamineMachine] and publishes the result, and
// the other nodes add those findings to their own.

const (
	checkNoReport = "no-report"
	checkNewer    = "newer-finding"

	// maxPublished is how many findings of one check a report has.
	maxPublished = 5
	thisNode     = "this node"
	// firstReporting is the first release whose LRM publishes a report.
	firstReporting = "0.22.0"
)

// ExamineMachine runs the checks marked [Local]. The readers of the report apply the accepted risks.
func ExamineMachine(ctx context.Context, src Sources) ha.NodeReport {
	src.Cluster = machineFiles{src.Cluster}
	g := gatherer{src, newFacts(snapshot.Read(ctx, src.Cluster, src.Node, src.Now))}
	g.facts.fencing.Corosync = g.facts.Corosync
	g.machine()
	report := ha.NodeReport{Watchdog: profile.Report(g.facts.watchdog.settings, g.facts.watchdog.armed, g.facts.incidents, g.facts.Now)}
	for _, c := range Checks {
		if c.Needs&Local == 0 {
			continue
		}
		x := &checkRun{Facts: g.facts, check: c.Name}
		c.run(x)
		for _, found := range x.found[:min(len(x.found), maxPublished)] {
			report.Findings = append(report.Findings, ha.NodeFinding{
				Check: c.Name, Severity: string(c.Severity), File: found.File, Line: found.Line,
				Text: found.Text, Advice: cmp.Or(found.Remedy, c.Advice).String(),
			})
		}
	}
	return report
}

// machineFiles hides all that the local checks do not need, so that their cost does not grow with the cluster.
type machineFiles struct{ Cluster }

func (m machineFiles) Read(ctx context.Context, name string) ([]byte, error) {
	if name != store.CorosyncFile {
		return nil, fs.ErrNotExist
	}
	return m.Cluster.Read(ctx, name)
}

func (machineFiles) Guests(context.Context) (store.Guests, error) { return store.Guests{}, nil }

func (machineFiles) Usage(context.Context) (map[string]store.UsageRow, error) {
	return map[string]store.UsageRow{}, nil
}

// addPublished adds the selected findings of the other nodes. It sorts all findings by node, so that every node lists them in the
// same order.
func (x *checkRun) addPublished(selects func(ha.NodeFinding) bool) {
	for _, node := range x.Nodes {
		report := x.reportedFitness(node).Report
		if node == x.Node || report == nil || !x.isCurrent() {
			continue
		}
		for _, published := range report.Findings {
			if !selects(published) {
				continue
			}
			found := &Finding{File: published.File, Line: published.Line, Text: namingNode(published.Text, node)}
			if published.Severity == string(Critical) && !isLocal[published.Check] {
				found.Severity = Critical
			}
			if published.Advice != "" {
				found.withAdvice("On " + node + ": " + published.Advice)
			}
			x.found = append(x.found, found.onNodes(node))
		}
	}
	slices.SortStableFunc(x.found, func(a, b *Finding) int { return slices.Compare(a.Nodes, b.Nodes) })
}

// namingNode rewrites the text of a local finding for a reader on any node.
func namingNode(text, node string) string {
	if strings.Contains(text, thisNode) {
		return strings.ReplaceAll(text, thisNode, node)
	}
	return "on " + node + ", " + text
}

// newerFindings shows the published findings of checks that this release does not publish. A critical one stays critical.
func newerFindings(x *checkRun) {
	x.addPublished(func(found ha.NodeFinding) bool { return !isLocal[found.Check] })
}

// shouldReport reports whether an LRM is one that publishes reports.
func shouldReport(lrm *ha.LRMStatus) bool {
	return lrm.ReportsFitness() || platform.Current() != platform.Etcd && lrm.Version != "" && release.AtLeast(lrm.Version, firstReporting)
}

// missingReports leaves out an LRM that has only just started, and one whose status is stale.
func missingReports(x *checkRun) {
	for _, node := range x.nodesWith(shouldReport) {
		lrm := x.LRMs[node]
		if lrm.Fitness.Report == nil && lrm.Fitness.Starts == 0 && x.StatusAge(node, lrm.Timestamp) <= MaxStatusAge {
			x.addFinding("the LRM of %s has not been able to examine its machine, or its report is damaged", node).onNodes(node)
		}
	}
}
