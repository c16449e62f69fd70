package manager

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"pveha/internal/store"
)

// Colocate implements the Units of [hactl.Env]. The master gathers a group on the node that owns most of it,
// so a new service on another node could make it move one that runs.
func (o Owners) Colocate(ctx context.Context, group, adopted []string) error {
	findings := map[string]map[string]finding{}
	for _, name := range group {
		found, err := o.findEverywhere(ctx, name)
		if err != nil {
			return err
		}
		findings[name] = found
	}
	guests, err := o.Files.Guests(ctx)
	if err != nil {
		return err
	}
	target, movable := gatheringNode(findings, adopted)
	for _, name := range movable {
		if err := o.Files.Rename(ctx, store.UnitFile(guests.Units[name].Node, name), store.UnitFile(target, name)); err != nil {
			return err
		}
	}
	return nil
}

// findEverywhere returns what each online node knows about a service.
func (o Owners) findEverywhere(ctx context.Context, name string) (map[string]finding, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	members, err := o.Files.Members(ctx)
	if err != nil {
		return nil, err
	}
	answers, err := o.Files.Ask(ctx, name)
	if err != nil {
		return nil, err
	}
	findings := map[string]finding{}
	for node, m := range members.Nodes {
		var f finding
		if json.Unmarshal([]byte(answers[node]), &f) != nil && m.Online {
			f.Error = "no answer"
		}
		findings[node] = f
	}
	return findings, nil
}

// gatheringNode returns the node that runs the most services, and those of the adopted ones that it could start
// and that are known not to run. findings is indexed by service and node.
func gatheringNode(findings map[string]map[string]finding, adopted []string) (target string, movable []string) {
	running, mayRun := map[string]int{}, map[string]bool{}
	for name, byNode := range findings {
		for node, f := range byNode {
			if f.Runs {
				running[node]++
			}
			if f.Runs || f.Error != "" {
				mayRun[name] = true
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(running)) {
		if running[node] > running[target] {
			target = node
		}
	}
	for _, name := range adopted {
		if f := findings[name][target]; f.Exists && f.Refusal == "" && !mayRun[name] {
			movable = append(movable, name)
		}
	}
	return target, movable
}
