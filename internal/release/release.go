// Package release knows which Proxmox VE release understands which feature. A cluster
// may run several releases for years, and any node may become master or rewrite a
// configuration file. If a node does not understand a setting, it removes it or may
// even do the opposite.
//
// A node publishes only the version of its pve-manager. So for each [Feature] this
// package has the first release of pve-manager that certainly includes it: either its
// dependencies require it (debian/control of that package), or both were released
// together.
package release

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/platform"
)

// Equal is the release of pve-ha-manager that the daemons of this project are equal to.
const Equal = "5.2.8"

// EqualManager is the release of pve-manager that came with [Equal].
const EqualManager = "9.3.1"

// Compared is the month in which they were last compared with it.
const Compared = "2026-12"

// Node is what is known about the packages of a node. For the zero value nothing is
// known.
type Node struct {
	// Manager is the version of pve-manager.
	Manager string
	// Daemons is the release of pve-ha-manager that the HA daemons are equal to, if
	// they report it, as those of pve-ha-go do.
	Daemons string
	// MayBeNative means that the status of its LRM has no release, but the form in which our
	// earlier releases wrote it. One of the Perl stack has that form by chance at times.
	MayBeNative bool
}

// Of returns a node from what it publishes: the value "version-info", and the release
// in the status of its LRM. Invalid values are ignored.
func Of(versionInfo []byte, daemons string) Node {
	var info struct{ Version string }
	// pmxcfs returns the values unchanged, usually with a trailing zero byte.
	if json.Unmarshal(bytes.TrimRight(versionInfo, "\x00"), &info) != nil {
		info.Version = ""
	}
	return Node{Manager: info.Version, Daemons: daemons}
}

// Feature is something that older nodes do not understand.
type Feature struct {
	Name    string // in messages
	Manager string // first release of pve-manager that certainly has it
	Daemons string // first release of pve-ha-manager with it, if only the daemons need to understand it
	Older   string // consequence in a cluster with an older node
}

// The features, oldest first.
var (
	// Rules are affinity rules, which replace groups. The Perl stack checks for the
	// same version.
	Rules = Feature{
		Name: "affinity rules", Manager: "9.0.0~16",
		Older: "as master it places resources without any rule",
	}
	// Placement means that the master applies affinity rules, which depends on its
	// daemons alone. Those of pve-ha-manager do since 5.0.2.
	Placement = Feature{Name: Rules.Name, Manager: Rules.Manager, Daemons: "5.0.2", Older: Rules.Older}
	// Disarm is the command disarm-ha. A master that does not know it assumes that a
	// node without a lock is dead, although its guests may run. pve-manager 9.1.7 was
	// released together with pve-ha-manager 5.1.3.
	Disarm = Feature{
		Name: "disarm-ha", Manager: "9.1.7", Daemons: "5.1.3",
		Older: "as master it arms the stack again, and recovers {guests} that still run",
	}
	// Exemption is the property auto-rebalance of a resource. pve-manager 9.1.14
	// needs pve-ha-manager 5.2.3, which has it.
	Exemption = Feature{
		Name: "the property 'auto-rebalance' of resources", Manager: "9.1.14",
		Older: "as master it still moves the resource for balancing, and it removes the line when it changes the file",
	}
	// Percent means that the limits for automatic balancing in datacenter.cfg are
	// percentages instead of fractions. pve-manager 9.1.14 needs pve-cluster 9.1.5,
	// which changed it.
	Percent = Feature{
		Name: "limits of automatic balancing in percent", Manager: "9.1.14",
		Older: "until it is upgraded it reads them as fractions, so a limit of 30 is never exceeded",
	}
	// Avoidance is the property affinity of a node affinity rule, which can keep
	// resources away from nodes. A node that ignores the property does the opposite.
	// pve-manager 9.2.6 needs pve-ha-manager 5.2.5, which has it.
	Avoidance = Feature{
		Name: "the property 'affinity' of node affinity rules", Manager: "9.2.6",
		Older: "as master it moves resources to the nodes that they should avoid, and it removes the line when it changes the file",
	}
	// MigrateOptions is a command in JSON, and a waiting move of three parts. With pve-manager
	// 9.2.31, which came with pve-ha-manager 5.2.6, the guests' API begins to pass options.
	MigrateOptions = Feature{
		Name: "options of a migration", Manager: "9.2.31", Daemons: "5.2.6",
		Older: "as master it drops a command that has them",
	}
)

// Knows reports whether the node understands a feature, and whether that can be
// told at all.
func (n Node) Knows(f Feature) (knows, reported bool) {
	if f.Daemons != "" && n.Daemons != "" {
		return AtLeast(n.Daemons, f.Daemons), true
	}
	return n.Manager != "" && AtLeast(n.Manager, f.Manager), n.Manager != ""
}

// Cluster is the nodes of a cluster by name.
type Cluster map[string]Node

// Know reports whether every node surely understands a feature: then it may be
// written where all can read it.
func (c Cluster) Know(f Feature) bool {
	for _, n := range c {
		if knows, _ := n.Knows(f); !knows {
			return false
		}
	}
	return true
}

// Lack returns the nodes, sorted, that are known to be too old for a feature.
func (c Cluster) Lack(f Feature) []string {
	return c.where(f, func(knows, reported bool) bool { return reported && !knows })
}

// Unsupported returns a message that names the nodes that may not understand a feature,
// and why. It is "" if all nodes certainly do.
func (c Cluster) Unsupported(f Feature) string {
	var reasons []string
	for _, name := range c.where(f, func(knows, _ bool) bool { return !knows }) {
		if version := c[name].Manager; version == "" {
			reasons = append(reasons, fmt.Sprintf("the release of node '%s' is not known", name))
		} else {
			reasons = append(reasons, fmt.Sprintf("node '%s' has pve-manager %s", name, version))
		}
	}
	if reasons == nil {
		return ""
	}
	return fmt.Sprintf("%s came with pve-manager %s, and %s", f.Name, f.Manager, strings.Join(reasons, ", "))
}

// Warning is Unsupported together with the consequence, for a configuration that
// already uses the feature.
func (c Cluster) Warning(f Feature) string {
	reason := c.Unsupported(f)
	if reason == "" {
		return ""
	}
	return reason + ": " + platform.Text(f.Older)
}

func (c Cluster) where(f Feature, is func(knows, reported bool) bool) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if is(c[name].Knows(f)) {
			found = append(found, name)
		}
	}
	return found
}
