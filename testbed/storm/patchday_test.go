package storm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// harmlessPatchDay returns a scenario with one "cluster reboot", during which backups, replications and clones begin at random, and guests shut
// themselves down.
func harmlessPatchDay(seed uint64) string {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	node := func() string { return pick("node1", "node2", "node3") }
	var text strings.Builder
	add := func(words ...string) { fmt.Fprintln(&text, strings.Join(words, " ")) }

	add("seed", fmt.Sprint(seed))
	add("benign")
	master := pick("native", "native", "perl")
	add("node node1", master, "native")
	add("node node2", master, "native")
	add("node node3", master, pick("native", master))
	add(`file datacenter.cfg "max_workers:`, pick("1", "4")+`\n"`)
	services, others := []string{"vm:101", "vm:102", "vm:103", "ct:104", "vm:105"}, []string{"vm:201", "ct:202"}
	guest := func() string { return pick(pick(services...), pick(others...)) }
	for _, sid := range services {
		add("guest", sid, node(), "started")
	}
	for _, sid := range others {
		add("guest", sid, node(), "ignored")
		add("at 300 hand-start", sid)
	}
	add("guest vm:203", node(), "ignored")
	add("at 300 update", pick("good", "restarts"), "0")
	add("at 310 ha-manager node1 cluster reboot --detach --upgrade --settle", pick("0", "60", "300"), pick("", "", "--stop "+guest(), "--restart "+guest()))
	for at := 310 + random.IntN(30); at < 1200; at += 1 + random.IntN(120) {
		lasts := fmt.Sprint(" ", 1+random.IntN(170))
		add("at", fmt.Sprint(at), pick("backup "+node()+lasts, "replication "+guest()+lasts, "clone vm:203"+lasts, "powers-off "+guest()))
	}
	add("end 3000")
	return text.String()
}

func TestRebootsWithHarmlessEventsFinishUnaided(t *testing.T) {
	for seed := range uint64(sample.Size(50)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			text := harmlessPatchDay(seed)
			h, err := scenario.Parse(strings.NewReader(text), invariants.CheckNumbers)
			require.NoError(t, err)
			r, err := Run(h)
			require.NoError(t, err)
			require.Nil(t, r.Violation, text)
			require.Equal(t, invariants.RebootCounts{Upgraded: 3, Ordered: 3, Complete: 1}, r.Reboots, text)
		})
	}
}
