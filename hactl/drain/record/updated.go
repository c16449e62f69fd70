package record

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// Package is a package that an upgrade changes. Scripts read its JSON form.
type Package struct {
	Name string `json:"name" doc:"Its name."`
	From string `json:"from,omitempty" doc:"Its version before the upgrade; absent if it is new."`
	To   string `json:"to,omitempty" doc:"Its version after the upgrade; absent if it is removed."`
}

func (p Package) String() string {
	switch {
	case p.From == "":
		return fmt.Sprintf("%s %s (new)", p.Name, p.To)
	case p.To == "":
		return fmt.Sprintf("%s %s (removed)", p.Name, p.From)
	}
	return fmt.Sprintf("%s %s -> %s", p.Name, p.From, p.To)
}

// UpdatedNode is a node that the run has begun to upgrade, or has rebooted. It is watched until the run ends.
type UpdatedNode struct {
	Node string `json:"node"`
	// Boot is the ID of the boot in which it has to stay. If that is "", the next one that is seen counts.
	Boot     string    `json:"boot,omitempty"`
	Packages []Package `json:"packages,omitempty"`
}

// UpdatedNode returns the entry of a node, or nil.
func (r *Record) UpdatedNode(node string) *UpdatedNode {
	if i := slices.IndexFunc(r.Updated, func(u UpdatedNode) bool { return u.Node == node }); i >= 0 {
		return &r.Updated[i]
	}
	return nil
}

// Trial says what the updated nodes have shown so far.
type Trial struct {
	// Types has the types of guests that have run on them.
	Types []string `json:"types,omitempty"`
	// Since is the beginning of the settling time: the end of the first turn, or when a type was last added.
	Since ha.Epoch `json:"since,omitempty"`
}
