package ceph

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// harmlessChecks do not make it riskier to stop a node, whatever their severity. Proxmox VE ignores the same ones when it
// restarts Ceph's daemons (classify_health_checks in PVE/Ceph/Services.pm). Those about keys last until the keys are
// migrated, which needs restarted monitors.
var harmlessChecks = []string{
	"AUTH_INSECURE_CLIENT_KEY_TYPE",
	"AUTH_INSECURE_GLOBAL_ID_RECLAIM",
	"AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED",
	"AUTH_INSECURE_KEYS_ALLOWED",
	"AUTH_INSECURE_KEYS_CREATABLE",
	"AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE",
	"AUTH_INSECURE_SERVICE_KEY_TYPE",
	"AUTH_INSECURE_SERVICE_TICKETS",
	"BLUESTORE_BLUEFS_OVERSIZED",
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
var harmlessFlags = []string{"noout", "noscrub", "nodeep-scrub", "nosnaptrim", "noautoscale", "notieragent"}

// osdChecks matter only for stopping OSDs.
var osdChecks = []string{"MGR_DOWN", "OSDMAP_FLAGS"}

// Check is a health check of Ceph that speaks against stopping a node.
type Check struct {
	Code string `json:"code"` // such as OSD_DOWN
	Text string `json:"text"` // a clause
}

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

// obstacles returns the checks that are not harmless for a node with or without OSDs.
func (h *health) obstacles(hasOSDs bool) []Check {
	var obstacles []Check
	for _, code := range slices.Sorted(maps.Keys(h.Checks)) {
		check := h.Checks[code]
		applies := hasOSDs || !slices.Contains(osdChecks, code)
		if applies && !check.harmless(code) {
			text := fmt.Sprintf("Ceph reports the %s %s (%s)", check.noun(), code, check.Summary.Text)
			obstacles = append(obstacles, Check{Code: code, Text: text})
		}
	}
	return obstacles
}

func (c healthCheck) noun() string {
	if c.Severity == "HEALTH_WARN" {
		return "warning"
	}
	return "error"
}

// harmless judges a check. With 'ceph health mute', the administrator accepts any but OSDMAP_FLAGS, where a mute that was
// meant for noout would also hide nodown.
func (c healthCheck) harmless(code string) bool {
	switch {
	case code == "OSDMAP_FLAGS": // "noout,noscrub flag(s) set"
		return allHarmless(strings.TrimSuffix(c.Summary.Text, " flag(s) set"))
	case c.Muted, c.Severity == "HEALTH_OK":
		return true
	case code == "OSD_FLAGS": // "osd.1 has flags noout", and the same for hosts and device classes
		for _, line := range c.Detail {
			_, flags, _ := strings.Cut(line.Text, " has flags ")
			if !allHarmless(flags) {
				return false
			}
		}
		return len(c.Detail) > 0
	}
	return slices.Contains(harmlessChecks, code)
}

func allHarmless(flags string) bool {
	for flag := range strings.SplitSeq(flags, ",") {
		if !slices.Contains(harmlessFlags, flag) {
			return false
		}
	}
	return true
}
