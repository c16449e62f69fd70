package policy

import (
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// together reports which services the rules keep on one node. Each leads to another of them, and the last to none.
type together map[ha.SID]ha.SID

func newTogether(rules *hacfg.Rules) together {
	t := together{}
	if rules == nil {
		return t
	}
	for _, rule := range rules.ByID {
		if rule.Type != hacfg.ResourceAffinity || rule.Affinity != hacfg.Positive || rule.Disable != nil || rule.NotUnderstood() != nil {
			continue
		}
		var first ha.SID
		for sid := range rule.Resources {
			if last := t.last(sid); first == "" {
				first = last
			} else if last != first {
				t[last] = first
			}
		}
	}
	return t
}

func (t together) last(sid ha.SID) ha.SID {
	for t[sid] != "" {
		if far := t[t[sid]]; far != "" {
			t[sid] = far // the next search is shorter
		}
		sid = t[sid]
	}
	return sid
}

func (t together) has(a, b ha.SID) bool { return t.last(a) == t.last(b) }
