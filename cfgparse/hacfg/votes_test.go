package hacfg_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/cfgparse/hacfg"
)

// The figures follow votequorum(5) and corosync-qdevice(8).
func TestQuorumCountsVotes(t *testing.T) {
	const ffsplit, lms = "device {\nvotes: 1\nnet {\nalgorithm: ffsplit\n}\n}", "device {\nnet {\nalgorithm: lms\n}\n}"
	for _, c := range []struct {
		weights, quorum, online string // nodes are named a, b and so on
		votes, needed           int
	}{
		{"111", "", "ab", 2, 2},
		{"1111", "", "ab", 2, 3},
		{"311", "", "bc", 2, 3},
		{"311", "", "a", 3, 3},
		{"110", "", "ac", 1, 2},
		{"11", ffsplit, "a", 2, 2},
		{"11", ffsplit, "", 0, 2},
		{"3111", ffsplit, "a", 3, 4},
		{"111", lms, "c", 3, 3},
		{"11", "two_node: 1", "b", 1, 1},
		{"111", "two_node: 1", "b", 1, 2},
		{"111", "expected_votes: 5", "ab", 2, 3},
		{"111", "expected_votes: 1", "a", 1, 2},
		{"1111", "auto_tie_breaker: 1", "ad", 2, 2},
		{"1111", "auto_tie_breaker: 1", "cd", 2, 3},
		{"1111", "auto_tie_breaker: 1\nauto_tie_breaker_node: highest", "cd", 2, 2},
		{"1111", "auto_tie_breaker: 1\nauto_tie_breaker_node: 2 1", "bc", 2, 2},
	} {
		text, nodes := "quorum {\n"+c.quorum+"\n}\nnodelist {\n", []string{}
		for i, weight := range c.weights {
			nodes = append(nodes, string(rune('a'+i)))
			text += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nquorum_votes: %c\n}\n", nodes[i], i+1, weight)
		}
		votes, needed := hacfg.ParseCorosync([]byte(text+"}\n")).Quorum(func(node string) bool { return strings.Contains(c.online, node) }, nodes)
		assert.Equal(t, [2]int{c.votes, c.needed}, [2]int{votes, needed}, "%+v", c)
	}
}
