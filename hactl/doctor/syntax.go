package doctor

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/internal/store"
)

const byteOrderMark = "\ufeff"

// syntax returns the check of a configuration file's form.
func syntax(file string) func(*checkRun) {
	return func(x *checkRun) {
		x.text(file)
		for i := range x.Problems[file] {
			x.problem(file, &x.Problems[file][i])
		}
		if x.trees[file] == nil {
			return
		}
		seen := map[string]int{}
		for _, section := range x.trees[file].Sections {
			name := sectionID(file, section)
			if first, ok := seen[name]; ok {
				x.addFindingAt(file, section.Header, "section '%s' replaces the one in line %d", name, first)
			}
			seen[name] = section.Header
		}
	}
}

// text reports what is invisible in an editor: a byte-order mark and Windows line ends.
func (x *checkRun) text(file string) {
	if schema := schemas[file]; schema != nil && schema.Lenient {
		return
	}
	if bytes.HasPrefix(x.Contents[file], []byte(byteOrderMark)) {
		x.addFindingAt(file, 1, "the file begins with a byte-order mark, so its first line is not understood: remove it")
	}
	if _, sections := schemas[file]; sections {
		x.lineEnds(file, ", so that no empty line ends a section and the next one is read as a part of it")
	}
}

func (x *checkRun) lineEnds(file, effect string) {
	if before, _, found := bytes.Cut(x.Contents[file], []byte("\r\n")); found {
		x.addFindingAt(file, bytes.Count(before, []byte("\n"))+1,
			"lines end as on Windows, with CR and LF%s: convert the file, such as with 'dos2unix'", effect)
	}
}

// harmlessLineEnds is for the files that are read the same with Windows line ends.
func harmlessLineEnds(x *checkRun) {
	for _, file := range []string{store.FenceFile, store.FenceOptionsFile, store.DatacenterFile} {
		x.lineEnds(file, "")
	}
}

// schemas are those of the files that have sections.
var schemas = map[string]*cfgparse.Schema{
	store.ResourcesFile: hacfg.ResourceSchema(),
	store.GroupsFile:    hacfg.GroupSchema(),
	store.RulesFile:     hacfg.RuleSchema(),
	store.PoliciesFile:  hacfg.PoliciesSchema(),
}

// problem reports a problem found by the parser, and its effect.
func (x *checkRun) problem(file string, p *hacfg.Problem) {
	message := p.Message()
	switch p.Kind {
	case cfgparse.IgnoredSetting, cfgparse.IgnoredFenceLine:
	case cfgparse.IgnoredLine:
		line := strings.TrimSpace(p.Reason())
		_, _, header := cfgparse.SplitHeader(line)
		switch {
		case p.Reason() == "\r":
			return // reported by text
		case strings.Contains(line, "\r") && schemas[file] != nil && schemas[file].Lenient:
			message = "a carriage return without a line feed ends no line: convert the file, such as with 'mac2unix'"
		case line == "":
			message = "a line of white space is not empty: it does not end the section"
		case header && p.Section() != "":
			message = fmt.Sprintf("'%s' is read as a line of section '%s': put an empty line before it", line, p.Section())
		}
	case cfgparse.SkippedSection, cfgparse.BrokenSection:
		message = fmt.Sprintf("section '%s' is ignored: %s", p.Section(), message)
	case cfgparse.BadValue:
		if p.IsUnknownProperty() {
			message += suggest(p.Key(), slices.DeleteFunc(propertyNames(schemas[file]), func(name string) bool { return name == p.Key() }))
		}
		outcome := "counts as absent"
		if file == store.RulesFile || file == store.PoliciesFile {
			outcome = "is not understood" // another check reports the effect
		}
		message = fmt.Sprintf("'%s' of section '%s' %s: %s", p.Key(), p.Section(), outcome, message)
	case cfgparse.Other:
		message = settingProblem(file, p)
	}
	x.addFindingAt(file, p.Line(), "%s", strings.Join(strings.Fields(message), " "))
}

// settingProblem returns the text for a line of datacenter.cfg or fence-options.cfg.
func settingProblem(file string, p *hacfg.Problem) string {
	settings := hacfg.DatacenterSchema()
	if file == store.FenceOptionsFile {
		settings = hacfg.FenceOptionsSchema()
	}
	switch {
	case p.UnknownParts() != nil:
		var parts []string
		for _, part := range p.UnknownParts() {
			parts = append(parts, "'"+part+"'"+suggest(part, settings.Parts(p.Key())))
		}
		return fmt.Sprintf("'%s' has unknown parts: %s; a Perl node that does not know them ignores the whole line",
			p.Key(), strings.Join(parts, ", "))
	case p.Key() != "" && !slices.Contains(settings.Names(), p.Key()):
		return fmt.Sprintf("'%s' is ignored: unknown setting%s", p.Key(), suggest(p.Key(), settings.Names()))
	}
	return strings.TrimPrefix(p.Message(), "parse error in '"+path(file)+"' - ")
}

// propertyNames returns the names of all properties of a file.
func propertyNames(schema *cfgparse.Schema) []string {
	var names []string
	for _, typ := range schema.Types {
		names = append(names, cfgparse.PropertyString(typ.Properties).Names()...)
	}
	return names
}

// maxTypos is how many characters may be wrong, missing or extra in a name for which a
// known one is suggested.
const maxTypos = 2

// suggest returns a question for the known name that was probably meant, "" if
// none is similar.
func suggest(name string, known []string) string {
	nearest, least := "", min(maxTypos, len(name)/3)+1
	for _, candidate := range known {
		if slips := editDistance(name, candidate); slips < least {
			nearest, least = candidate, slips
		}
	}
	if nearest == "" {
		return ""
	}
	return " (did you mean '" + nearest + "'?)"
}

// editDistance returns how many characters have to be inserted, deleted or
// replaced to turn a into b.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1) // distance of the current prefix of a to each prefix of b
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
