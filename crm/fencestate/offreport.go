package fencestate

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// OffReport is the last time that a device has reported a node as off during a fencing. If the device leads to a
// machine outside the cluster, only that node can tell afterwards that the report was wrong.
type OffReport struct {
	Device string   `json:"device"`
	Node   string   `json:"node"`
	Time   ha.Epoch `json:"time"` // by the clock of the CRM that has asked
	Boot   string   `json:"boot"` // the [ha.LRMStatus.Boot] that the power-off must have ended
	// Settings is the [Fingerprint] of the connection.
	Settings string `json:"settings"`
	// Switched means that the device was told to switch the node off, and did not merely find it off. Only messages depend on it.
	Switched bool `json:"switched,omitempty"`
}

// clockSlack is by how many seconds the clocks of two nodes may differ.
const clockSlack = 5

// WasOutlasted reports whether its node kept running after the report. boot is the present boot of that node, and
// last is what it has recorded about the end of an earlier one.
func (r OffReport) WasOutlasted(boot string, last ha.UnplannedBoot) bool {
	neverWentDown := boot == r.Boot
	wasResetLater := strings.HasPrefix(last.Ended, r.Boot) && last.Expired > r.Time+clockSlack
	return r.Boot != "" && (neverWentDown || wasResetLater)
}

// Suspension returns what follows if the node has outlasted the report.
func (r OffReport) Suspension() Suspension {
	reason := fmt.Sprintf("%s kept running after the device had reported it as off, so whatever was recovered from it then may have run twice", r.Node)
	return Suspension{Device: r.Device, Node: r.Node, Time: r.Time, Reason: reason, Disproven: r.Settings, Outlasted: true}
}

// AddOffReport records a report, in place of the last one about that node.
func (s *State) AddOffReport(r OffReport) {
	s.removeOffReport(r.Node)
	s.OffReports = append(s.OffReports, r)
}

// OffReportAbout returns the last report about a node.
func (s *State) OffReportAbout(node string) (r OffReport, found bool) {
	i := slices.IndexFunc(s.OffReports, func(r OffReport) bool { return r.Node == node })
	if i < 0 {
		return OffReport{}, false
	}
	return s.OffReports[i], true
}

// Refute replaces a report that its node has outlasted with a suspension.
func (s *State) Refute(r OffReport) {
	added := r.Suspension()
	if i := slices.IndexFunc(s.Suspensions, added.sameConnection); i >= 0 {
		added.Reached = s.Suspensions[i].Reached
	}
	s.removeOffReport(r.Node)
	s.Suspend(added)
}

func (s *State) removeOffReport(node string) {
	s.OffReports = slices.DeleteFunc(s.OffReports, func(r OffReport) bool { return r.Node == node })
}
