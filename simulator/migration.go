package simulator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/perljson"
	"pveha/internal/release"
)

// knownOptions are the options of a migration that each type of guest knows: those of the Perl
// stack's simulator, and the real ones.
var knownOptions = map[string][]string{
	"vm": append([]string{"common", "vm-bar"}, ha.GuestOptions["vm"]...),
	"ct": append([]string{"common", "ct-foo"}, ha.GuestOptions["ct"]...),
	"fa": {"common"},
}

// parseOptions reads the options of a migration: KEY=VALUE, separated by commas.
func parseOptions(word string) (ha.MigrateOptions, error) {
	if word == "" {
		return "", nil
	}
	values := map[string]json.RawMessage{}
	for pair := range strings.SplitSeq(word, ",") {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return "", fmt.Errorf("option is %q, want KEY=VALUE", pair)
		}
		values[name] = perljson.Compact(value)
	}
	return ha.NewMigrateOptions(values), nil
}

// identityVersion is the first pve-manager that keeps the identity of a guest, in the Perl stack's
// simulator. The real one is later.
const identityVersion = "9.2.29"

// CheckTarget refuses a node that would drop the identity of a guest which has one.
func (a agent) CheckTarget(sid ha.SID, target string, _ bool) error {
	to := a.hw.nodes[target]
	if sid.Type() == "fa" || to == nil || !release.AtLeast(cmp.Or(a.node.version, defaultVersion), identityVersion) {
		return nil
	}
	if version := cmp.Or(to.version, defaultVersion); !release.AtLeast(version, identityVersion) {
		return fmt.Errorf("node '%s' runs Proxmox VE %s, keeping the guest identity requires %s or newer - upgrade the node first",
			target, version, identityVersion)
	}
	return nil
}
