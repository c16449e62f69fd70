package sample

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// plain has a value of each type, and those that are true or false only in some languages.
var plain = []string{
	`null`, `true`, `false`, `0`, `1`, `-7`, `2.50`, `1e400`, `""`, `"0"`, `"node2"`, `"hibernate"`, `"\u00e9\n\u001b[2J"`, `[]`, `{}`,
}

// JSONValues returns the plain values, and n nested ones that depend on the seed alone. They have no white
// space, and the keys of objects are not sorted.
func JSONValues(seed uint64, n int) []string {
	random := rand.New(rand.NewPCG(seed, 0))
	values := slices.Clone(plain)
	for range n {
		values = append(values, nested(random, 3))
	}
	return values
}

func nested(random *rand.Rand, depth int) string {
	object := random.IntN(2) == 0
	parts := make([]string, 1+random.IntN(4))
	for i := range parts {
		parts[i] = plain[random.IntN(len(plain))]
		if depth > 1 && random.IntN(3) == 0 {
			parts[i] = nested(random, depth-1)
		}
		if object {
			parts[i] = strconv.Quote([]string{"task", "state", "count", "node"}[i]) + ":" + parts[i]
		}
	}
	if object {
		return "{" + strings.Join(parts, ",") + "}"
	}
	return "[" + strings.Join(parts, ",") + "]"
}
