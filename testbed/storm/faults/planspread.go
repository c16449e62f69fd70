package faults

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"pveha/internal/store"
)

// addSpread adds random spread policies to each version of the policy file. It uses its own random number generator, so
// that a seed keeps its other policies and their events.
func (p *planner) addSpread() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 82))
	p.appendToFile(store.UserFile, "pool:shop::"+p.someGuests(strings.NewReplacer("vm:", "", "ct:", ""))+"::\n")
	p.appendToFile(store.PoliciesFile, p.spreadPolicies())
	for _, e := range p.h.Events {
		if e.Verb == "write" && e.Args[0] == store.PoliciesFile {
			text, _ := strconv.Unquote(e.Args[1]) // it was quoted
			e.Args[1] = strconv.Quote(text + p.spreadPolicies())
		}
	}
}

// spreadPolicies returns up to two policies, which may select the same guests.
func (p *planner) spreadPolicies() string {
	var b strings.Builder
	for i := range pick(p, 0, 1, 1, 1, 2, 2) {
		scope := pick(p, "all", "pool shop", "services "+p.someGuests(strings.NewReplacer()))
		fmt.Fprintf(&b, "spread: spread%d\n\t%s\n\n", i, scope)
	}
	return b.String()
}

// someGuests returns a list of two or more guests, with their IDs in the given form.
func (p *planner) someGuests(form *strings.Replacer) string {
	var sids []string
	for _, i := range p.Perm(len(p.h.Guests))[:2+p.IntN(len(p.h.Guests)-1)] {
		sids = append(sids, string(p.h.Guests[i].SID))
	}
	return form.Replace(strings.Join(sids, ","))
}
