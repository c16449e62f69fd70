package demo

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"pveha/simulator"
)

// demoNodes are the nodes of a random scenario.
var demoNodes = []string{"node1", "node2", "node3"}

const demoGuests = 6

// Scenario creates a random scenario from a seed. Three nodes and six guests start; one
// node loses its network and is fenced; its guests are recovered on other nodes; then
// the node returns. The seed determines which node it is, the types of the guests,
// where they start, and whether they prefer a node.
func Scenario(seed uint64) (name string, files map[string][]byte) {
	r := rand.New(rand.NewPCG(seed, 0))
	victim := demoNodes[r.IntN(len(demoNodes))]

	services := map[string]map[string]string{}
	var rules strings.Builder
	for i, slot := range r.Perm(demoGuests) {
		kind := "vm"
		if r.IntN(3) == 0 {
			kind = "ct"
		}
		sid := fmt.Sprintf("%s:%d", kind, 101+i)
		node := demoNodes[slot%len(demoNodes)]
		services[sid] = map[string]string{"node": node, "state": "started"}
		if r.IntN(2) == 0 {
			fmt.Fprintf(&rules, "node-affinity: home-of-%s-%d\n\tnodes %s\n\tresources %s\n\n", kind, 101+i, node, sid)
		}
	}
	steps := [][]string{
		{"power node1 on", "power node2 on", "power node3 on"},
		{},
		{"network " + victim + " off"},
		{"delay 200"},
		{"power " + victim + " on"},
	}
	return fmt.Sprintf("scenario %d: %s loses its network", seed, victim), map[string][]byte{
		"cmdlist":             encode(steps),
		"service_config":      encode(services),
		simulator.FileDaemons: []byte(simulator.ByEvents),
		"rules_config":        []byte(rules.String()),
	}
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil { // cannot happen: maps and slices of strings can always be encoded
		panic(err)
	}
	return data
}
