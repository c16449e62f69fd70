package drain

import (
	"context"

	"pveha/hactl/drain/record"
)

// Apt installs the updates of the nodes.
type Apt interface {
	// Updates says what a full upgrade of a node would do. With refresh, the node first fetches its package lists.
	Updates(ctx context.Context, node string, refresh bool) (Updates, error)
	// Upgrade starts the full upgrade in a unit on the node, unless the one with that ID has been started before. The unit
	// fails without a change if apt would install or remove anything but the given packages.
	Upgrade(ctx context.Context, node, id string, packages []record.Package) error
	// Progress says how far the upgrade with an ID is.
	Progress(ctx context.Context, node, id string) (UpgradeProgress, error)
}

// Updates is what apt says about a node.
type Updates struct {
	// Packages has those that the upgrade would install or remove, sorted.
	Packages []record.Package
	// Installed has the version of each package that is installed now.
	Installed map[string]string
	// NeedsReboot means that the node has installed something that takes effect only after a reboot.
	NeedsReboot bool
	// Refusals has the reasons why a run must not make this upgrade, such as "it would remove proxmox-ve".
	Refusals []string
}

// UpgradeState is the state of the unit that makes an upgrade.
type UpgradeState int

// The states.
const (
	UpgradeNotBegun UpgradeState = iota
	UpgradeRunning
	UpgradeSucceeded
	UpgradeFailed // also if a reboot has interrupted it
)

// UpgradeProgress is how far an upgrade is.
type UpgradeProgress struct {
	State UpgradeState
	// Output has the last line of a running upgrade, or the lines that say why it has failed. Log is the file with all of them.
	Output []string
	Log    string
}
