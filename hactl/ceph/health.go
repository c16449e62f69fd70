package ceph

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// harmlessWarnings do not make it riskier to stop a node. Proxmox VE accepts the same ones when
// it restarts Ceph's daemons.
var harmlessWarnings = []string{
	"AUTH_INSECURE_GLOBAL_ID_RECLAIM",
	"AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED",
	"BLUESTORE_DISK_SIZE_MISMATCH",
	"BLUESTORE_SLOW_OP_ALERT",
	"LARGE_OMAP_OBJECTS",
	"MON_CLOCK_SKEW",
	"PG_NOT_DEEP_SCRUBBED",
	"PG_NOT_SCRUBBED",
	"RECENT_CRASH",
	"TELEMETRY_CHANGED",
}

// harmlessFlags neither hide a failure, nor keep an OSD from returning and catching up.
var harmlessFlags = []string{"noout", "noscrub", "nodeep-scrub", "notieragent"}

// health is the output of 'ceph health detail'.
type health struct {
	Status string                 `json:"status"`
	Checks map[string]healthCheck `json:"checks"`
}

type healthCheck struct {
	Severity string          `json:"severity"`
	Summary  healthMessage   `json:"summary"`
	Detail   []healthMessage `json:"detail"`
	Muted    bool            `json:"muted"`
}

type healthMessage struct {
	Text string `json:"message"`
}

func (h *health) complete() bool {
	return h.Status == "HEALTH_OK" || len(h.Checks) > 0
}

// refusals returns a clause for each error, and for each warning that is not harmless.
func (h *health) refusals() []string {
	var refusals []string
	for _, code := range slices.Sorted(maps.Keys(h.Checks)) {
		check := h.Checks[code]
		switch {
		case check.Severity != "HEALTH_WARN":
			refusals = append(refusals, fmt.Sprintf("Ceph reports the error %s (%s)", code, check.Summary.Text))
		case !check.harmless(code):
			refusals = append(refusals, fmt.Sprintf("Ceph reports the warning %s (%s)", code, check.Summary.Text))
		}
	}
	return refusals
}

// harmless judges a warning. With 'ceph health mute', the administrator accepts any other one.
func (c healthCheck) harmless(code string) bool {
	if c.Muted {
		return true
	}
	switch code {
	case "OSDMAP_FLAGS": // "noout,noscrub flag(s) set"
		return allHarmless(strings.TrimSuffix(c.Summary.Text, " flag(s) set"))
	case "OSD_FLAGS": // "osd.1 has flags noout", and the same for hosts and device classes
		for _, line := range c.Detail {
			_, flags, _ := strings.Cut(line.Text, " has flags ")
			if !allHarmless(flags) {
				return false
			}
		}
		return len(c.Detail) > 0
	}
	return slices.Contains(harmlessWarnings, code)
}

func allHarmless(flags string) bool {
	for flag := range strings.SplitSeq(flags, ",") {
		if !slices.Contains(harmlessFlags, flag) {
			return false
		}
	}
	return true
}
