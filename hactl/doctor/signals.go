package doctor

import (
	"cmp"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/internal/ha"
)

// Signal is what monitoring learns from a finding about one resource, one node, or the cluster.
type Signal struct {
	Check    *Check
	SID      ha.SID // "" unless it is about a resource
	Node     string // "" if it is about the cluster
	Accepted bool
	// Level and Phrases are its part in "status --check". There are no phrases if that leaves it out.
	Level   Severity
	Phrases []Phrase
}

// Phrase is a part of the line of "status --check". Equal texts are joined, with a list of their subjects.
type Phrase struct{ Text, Subject string }

func (s Signal) subject() string { return cmp.Or(string(s.SID), s.Node) }

// Signals runs the checks of [Status] or [Metrics], in the order of the table.
func (f *Facts) Signals(command Command) (signals []Signal) {
	for check, found := range f.findings(command) {
		if found.Severity == Note && found.Accepted == "" || !f.isMonitored(check, found) {
			continue
		}
		for _, s := range f.split(check, found) {
			if check.Rated.level != nil {
				s.Level = cmp.Or(check.Rated.level(f, found, s), s.Level)
			}
			if s.Level != Note {
				s.Phrases = f.phrases(found, s)
				signals = append(signals, s)
			}
		}
	}
	return signals
}

// isMonitored leaves out what a node with old files believes about the cluster, which would contradict the other nodes.
func (f *Facts) isMonitored(check *Check, found *Finding) bool {
	if f.isCurrent() {
		return true
	}
	isAboutMachine := slices.Equal(found.Nodes, []string{f.Node}) && check.Name != risks.Clocks // clocks are judged by the files
	return isAboutMachine || check.Name == storeCheck || f.damageOf(found) != ""
}

// split returns a signal for each resource of a finding, or else for each of its nodes.
func (f *Facts) split(check *Check, found *Finding) (signals []Signal) {
	accepts := func(subject string) bool {
		isDivisible := found.isAcceptable() && found.choices == nil
		return isDivisible && f.reason(risks.Risk{Check: check.Name, Subject: subject}) != ""
	}
	add := func(sid ha.SID, node string) {
		s := Signal{Check: check, SID: sid, Node: node, Level: check.Severity}
		s.Accepted = found.Accepted != "" || accepts(s.subject())
		signals = append(signals, s)
	}
	switch {
	case len(found.SIDs) > 0:
		node := ""
		if len(found.Nodes) == 1 {
			node = found.Nodes[0]
		}
		for _, sid := range found.SIDs {
			add(sid, node)
		}
	case len(found.Nodes) > 0:
		for _, node := range found.Nodes {
			add("", node)
		}
	default:
		add("", found.witness)
	}
	return signals
}

func (f *Facts) phrases(found *Finding, s Signal) []Phrase {
	switch {
	case s.Check.Commands()&Status == 0:
		return nil
	case s.Check.words != nil:
		return s.Check.words(f, found, s)
	}
	return s.phrasesWith(s.Check.Name)
}

func (s Signal) phrasesWith(text string) []Phrase { return []Phrase{{text, s.subject()}} }
