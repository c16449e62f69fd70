package recorder

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/history"
)

// PoliciesFile is the only one of [WatchedFiles] for which pmxcfs has no version counter.
const PoliciesFile = "ha/go-policies.cfg"

// policiesOf returns the settings of all policies, and the text of those that are in effect. The text omits
// commands, which may contain passwords. Both omit unknown lines, which could be misspelt commands.
func policiesOf(raw []byte) (text string, all sections) {
	file, _ := hacfg.ParsePolicies(PoliciesFile, raw) // the rounds log the problems
	all = sections{}
	for _, p := range file.List {
		values, lines := map[string]string{"type": string(p.Type)}, ""
		for _, s := range slices.Concat(p.Scope(), p.Settings()) {
			if _, given := p.Get(s.Key); !given {
				continue
			}
			values[s.Key] = s.Value
			if s.Key != secretKey {
				lines += "\t" + s.String() + "\n"
			}
		}
		switch _, why := p.Unusable(); {
		case p.Disabled:
			values["disable"] = ""
		case why != nil:
			values["error"] = "that keeps it from being applied"
		default:
			text += string(p.Type) + ": " + p.ID + "\n" + lines + "\n"
		}
		all[p.ID] = values
	}
	return text, all
}

// PolicyChange describes the edit of one policy, given the file before and after it. The result equals
// what a [ChangeRecorder] records for the same edit, so that the timeline shows the two as one event.
func PolicyChange(id string, before, after []byte) history.Config {
	for _, change := range SectionChanges(PoliciesFile, before, after) {
		if change.Section == id {
			return change
		}
	}
	return history.Config{File: PoliciesFile, Section: id} // only the comment has changed
}

// secretKey is the property of a policy that may hold a password.
const secretKey = "command"

func withoutSecret(change *history.Config) {
	if _, set := change.Set[secretKey]; set {
		change.Set[secretKey] = "(not recorded)"
	}
}
