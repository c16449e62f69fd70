package record

import "fmt"

// Package is a package that an upgrade changes.
type Package struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"` // "" if it is new
	To   string `json:"to,omitempty"`   // "" if it is removed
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
	// Boot is the ID of the boot that the run has ordered, or "" until that has begun.
	Boot     string    `json:"boot,omitempty"`
	Packages []Package `json:"packages,omitempty"`
}
