package recorder

import (
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// WatchedFiles are the files that [ChangeRecorder.ObserveFile] takes.
var WatchedFiles = []string{resourcesFile, rulesFile, groupsFile, datacenterFile, "ha/fence.cfg", PoliciesFile, commandsFile}

const (
	resourcesFile  = "ha/resources.cfg"
	rulesFile      = "ha/rules.cfg"
	groupsFile     = "ha/groups.cfg"
	datacenterFile = "datacenter.cfg"
)

// datacenterKeys are the keys of datacenter.cfg that concern HA. The others are not recorded, because one may hold
// a proxy password.
var datacenterKeys = []string{"crs", "fencing", "ha", "max_workers"}

// configFile is the last content of a configuration file.
type configFile struct {
	digest   string
	text     string
	sections sections
}

// sections are the properties of a file by the ID of their section, "" in a file without sections.
type sections map[string]map[string]string

// ObserveFile records the changes in one of [WatchedFiles]. raw is nil for a missing file. For a file that may hold
// passwords, only the fact that it has changed is recorded.
func (w *ChangeRecorder) ObserveFile(name string, raw []byte) {
	if name == commandsFile {
		w.recordCommands(string(raw))
		return
	}
	last, known := w.files[name]
	now := configFile{digest: cfgparse.Digest(raw)}
	if known && last.digest == now.digest {
		return
	}
	now.text, now.sections = contentOf(name, raw)
	w.files[name] = now
	if now.sections != nil && (name != PoliciesFile || now.text != last.text) { // most clusters have no policies
		w.recordText(name, now.text)
	}
	if !known {
		return
	}
	changes := []history.Config{{}}
	if now.sections != nil {
		changes = compare(last.sections, now.sections)
	}
	for _, change := range changes {
		change.File = name
		if name == PoliciesFile {
			withoutSecret(&change)
		}
		e := history.Event{Kind: history.KindConfig, Config: &change, Late: w.behind}
		if name == resourcesFile {
			e.SID = ha.SID(change.Section)
		}
		w.recordConfig(e)
	}
}

// contentOf returns what may be recorded of a file, which is nothing for one that may hold passwords anywhere.
func contentOf(name string, raw []byte) (text string, all sections) {
	switch name {
	case resourcesFile, rulesFile, groupsFile:
		text = cfgparse.Bare(raw)
		return text, sectionsOf(text, name == resourcesFile)
	case datacenterFile:
		return settingsOf(raw)
	case PoliciesFile:
		return policiesOf(raw)
	}
	return "", nil
}

// TextOf returns the text of a configuration file as it is recorded, without comments and passwords.
func TextOf(name string, raw []byte) string {
	text, _ := contentOf(name, raw)
	return text
}

// SectionChanges describes an edit of resources.cfg, rules.cfg or the policy file as a [ChangeRecorder] does, so that the
// timeline shows the two records as one event.
func SectionChanges(name string, before, after []byte) []history.Config {
	_, was := contentOf(name, before)
	_, is := contentOf(name, after)
	changes := compare(was, is)
	for i := range changes {
		changes[i].File = name
		withoutSecret(&changes[i])
	}
	return changes
}

// recordConfig records a change of the configuration. A new or reinstalled node begins with empty files, and
// receiving those of the cluster is no change. The manager status arrives together with them. So while there is
// none, the event is held until the status has been read again.
func (w *ChangeRecorder) recordConfig(e history.Event) {
	if w.behind && w.status != nil && w.status.MasterNode == "" {
		w.held = append(w.held, e)
		return
	}
	w.sink(e)
}

// releaseHeld records the held events if there is still no manager status, and otherwise drops them.
func (w *ChangeRecorder) releaseHeld(status *ha.ManagerStatus) {
	if status.MasterNode == "" {
		for _, e := range w.held {
			w.sink(e)
		}
	}
	w.held = nil
}

// rulesLast is how many seconds recorded rules are reused for further moves. Recording them again lets an excerpt
// of the history stand on its own.
const rulesLast = 300

// addRules records the rules and the resource settings with a move, so that its cause can be inferred later. A Perl
// master does not record its reasons.
func (w *ChangeRecorder) addRules(move *history.Event) {
	now := history.Rules{Rules: w.files[rulesFile].text, Groups: w.files[groupsFile].text, Nodes: w.status.NodeStatus}
	if now.Rules == "" && now.Groups == "" && w.rules.Nodes == nil {
		return
	}
	age := move.Stamp.Sub(w.rulesAt)
	if age < 0 || age > rulesLast || now.Rules != w.rules.Rules || now.Groups != w.rules.Groups || !maps.Equal(now.Nodes, w.rules.Nodes) {
		w.rules, w.rulesAt = now, move.Stamp
		w.sink(history.Event{Kind: history.KindRules, Rules: &now})
	}
	move.ServiceChange.Resource = map[string]string{"state": string(ha.RequestStarted)}
	maps.Copy(move.ServiceChange.Resource, w.files[resourcesFile].sections[string(move.SID)])
}

// sectionsOf parses a file without validating it. typed means that the type is part of a section's ID.
func sectionsOf(text string, typed bool) sections {
	tree, all := cfgparse.Parse([]byte(text)), sections{}
	for _, s := range tree.Sections {
		values := map[string]string{}
		for number := s.Header + 1; number <= s.Last; number++ {
			if key, value, _, ok := cfgparse.SplitProperty(tree.Line(number).Text); ok {
				values[key] = value
			}
		}
		if typed {
			all[s.Type+":"+s.ID] = values
		} else {
			all[s.ID] = values
		}
	}
	return all
}

func settingsOf(raw []byte) (text string, all sections) {
	values := map[string]string{}
	for line := range strings.Lines(strings.TrimPrefix(string(raw), "\ufeff")) {
		if key, value, _ := strings.Cut(line, ":"); slices.Contains(datacenterKeys, key) {
			values[key] = strings.TrimSpace(value)
			text += key + ": " + values[key] + "\n"
		}
	}
	return text, sections{"": values}
}

// compare returns a change for each section that differs, sorted.
func compare(before, after sections) []history.Config {
	var changes []history.Config
	for id, is := range after {
		was, known := before[id]
		if known && maps.Equal(was, is) {
			continue
		}
		change := history.Config{Section: id, Added: !known, Set: maps.Clone(is)}
		for _, key := range slices.Sorted(maps.Keys(was)) {
			if value, kept := is[key]; !kept {
				change.Unset = append(change.Unset, key)
			} else if value == was[key] {
				delete(change.Set, key)
			}
		}
		changes = append(changes, change)
	}
	for id := range before {
		if _, kept := after[id]; !kept {
			changes = append(changes, history.Config{Section: id, Removed: true})
		}
	}
	slices.SortFunc(changes, func(a, b history.Config) int { return strings.Compare(a.Section, b.Section) })
	return changes
}
