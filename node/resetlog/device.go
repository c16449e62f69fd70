package resetlog

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"pveha/internal/ha"
)

// offReport is the part of a fencestate.OffReport that explains a boot. That package belongs to a higher layer.
type offReport struct {
	Device   string   `json:"device"`
	Node     string   `json:"node"`
	Time     ha.Epoch `json:"time"`
	Boot     string   `json:"boot"`
	Switched bool     `json:"switched"`
}

// CauseOf returns the cause of a node's boot. A node cannot record that a fence device switches it off, so that is taken from
// the master's record. fenceState is the content of ha/go-fence-state.
func CauseOf(node string, boot ha.UnplannedBoot, fenceState []byte) string {
	var state struct {
		OffReports []offReport `json:"off_reports"`
	}
	seenBefore, isUnknown := strings.CutPrefix(boot.Cause, unknown)
	if !isUnknown || json.Unmarshal(fenceState, &state) != nil {
		return boot.Cause
	}
	for _, report := range state.OffReports {
		endedTheBoot := report.Node == node && report.Boot != "" && strings.HasPrefix(boot.Ended, report.Boot)
		if endedTheBoot && report.Switched {
			at := time.Unix(int64(report.Time), 0).Format(time.DateTime)
			return fmt.Sprintf("the cluster had lost it, and its fence device '%s' switched it off at %s%s", report.Device, at, seenBefore)
		}
	}
	return boot.Cause
}
