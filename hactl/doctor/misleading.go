package doctor

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// These checks find lines that have no effect, or a different one than they appear to have.

// defaults are the values that apply in place of a line that is ignored, by its key. A rule with
// such a line is not applied at all.
var defaults = map[string]string{
	"state": "started", "restricted": "0", "nofailback": "0",
	"fencing": "watchdog", "crs": "ha=basic", "max_workers": "4",
	"promises": "1", "power-on": "1", "start-alone": "0", "on-isolation": "reset",
}

func defaultOf(key string) string {
	if key == "ha" {
		return "shutdown_policy=" + string(hacfg.DefaultShutdownPolicy)
	}
	if option, found := hacfg.FindResourceOption(key); found {
		return strconv.Itoa(option.Default)
	}
	return defaults[key]
}

// looseLine matches "KEY VALUE" as people write it: with ':' or '=', in quotes, with a comment.
var looseLine = regexp.MustCompile(`^[\s\x{feff}]*([\w-]+)\s*[:=]?\s*["'“”]?([^\s"'“”#;]+)["'“”]?\s*(?:(?:[#;]|//).*)?\s*$`)

var booleans = map[string]string{"yes": "1", "on": "1", "true": "1", "no": "0", "off": "0", "false": "0"}

// meaning returns the setting that a line appears to make, if that is a valid setting with a default.
func meaning(line string, properties []cfgparse.Property) (key, value string) {
	m := looseLine.FindStringSubmatch(strings.ToLower(line))
	if len(m) == 0 || defaultOf(m[1]) == "" {
		return "", ""
	}
	key, value = m[1], m[2]
	i := slices.IndexFunc(properties, func(p cfgparse.Property) bool { return p.Name == key })
	if i >= 0 && properties[i].Type == cfgparse.Boolean && booleans[value] != "" {
		value = booleans[value]
	}
	if i < 0 || properties[i].Verify(value) != nil {
		return "", ""
	}
	if key == "state" && value == "enabled" {
		value = "started"
	}
	return key, value
}

func misleading(x *checkRun) {
	x.ignoredProperties(store.ResourcesFile)
	x.ignoredProperties(store.GroupsFile)
	x.misleadingSettings(store.DatacenterFile, hacfg.DatacenterSchema())
	x.misleadingSettings(store.FenceOptionsFile, hacfg.FenceOptionsSchema())
	x.failbackOfGroups()
	x.misleadingRules()
	for _, slip := range hacfg.FenceSlips(x.Contents[store.FenceFile]) {
		x.addFindingAt(store.FenceFile, slip.Line, "%s", slip.Err)
	}
}

// property returns the first line of a section that sets a key, and its value; 0 for none.
func (f *Facts) property(file string, header int, key string, valid func(line int) bool) (line int, value string) {
	tree := f.trees[file]
	for line = header + 1; line <= tree.Len() && tree.Line(line).Kind != cfgparse.LineBlank; line++ {
		if k, value, given, _ := cfgparse.SplitProperty(tree.Line(line).Text); k == key && (valid == nil || valid(line)) {
			if !given {
				value = "1"
			}
			return line, value
		}
	}
	return 0, ""
}

// ignoredProperties reports the ignored lines of sections that say something else than what applies.
func (x *checkRun) ignoredProperties(file string) {
	ignored := map[int]bool{}
	for _, p := range x.Problems[file] {
		ignored[p.Line()] = true
	}
	type setting struct{ section, key string }
	applied := map[setting]string{} // so that a section is searched once for each key
	for _, p := range x.Problems[file] {
		header := x.sections[file][p.Section()]
		if p.Kind != cfgparse.BadValue && p.Kind != cfgparse.IgnoredLine || header == 0 || p.Line() < header {
			continue
		}
		key, meant := meaning(x.trees[file].Line(p.Line()).Text, schemas[file].Types[0].Properties)
		if key == "" {
			continue
		}
		at := setting{p.Section(), key}
		if applied[at] == "" {
			applied[at] = defaultOf(key)
			if line, value := x.property(file, header, key, func(line int) bool { return !ignored[line] }); line != 0 {
				applied[at] = strings.Replace(value, "enabled", "started", 1)
			}
		}
		if applied[at] != meant {
			x.addFindingAt(file, p.Line(), "this reads as '%s %s' for '%s', but the line is ignored, and '%s %s' applies", key, meant, p.Section(), key, applied[at]).
				withAdvice(fmt.Sprintf("Write '%s %s' once in the section, indented and with nothing after it", key, meant))
		}
	}
}

// misleadingSettings does the same for a file with lines "KEY: VALUE", where of two lines the last counts.
func (x *checkRun) misleadingSettings(file string, properties cfgparse.PropertyString) {
	ignored, last := map[int]bool{}, map[string]int{}
	for _, p := range x.Problems[file] {
		ignored[p.Line()] = p.UnknownParts() == nil // else the rest of it is used
	}
	lines := strings.Split(string(x.Contents[file]), "\n")
	for i, line := range lines {
		if key, _, found := strings.Cut(strings.TrimSpace(line), ":"); found && slices.Contains(properties.Names(), key) {
			if last[key] != 0 {
				x.addFindingAt(file, last[key], "this line has no effect, because '%s' appears again in line %d", key, i+1).withAdvice("Keep one line, with all that it should say")
			}
			last[key] = i + 1
		}
	}
	for i, line := range lines {
		if !ignored[i+1] {
			continue
		}
		if key, meant := meaning(line, properties); key != "" && meant != defaultOf(key) && (last[key] == 0 || last[key] == i+1) {
			x.addFindingAt(file, i+1, "this reads as '%s: %s', but the line is ignored, and '%s: %s' applies", key, meant, key, defaultOf(key)).
				withAdvice(fmt.Sprintf("Write '%s: %s', with nothing after it", key, meant))
		}
	}
}

func (x *checkRun) failbackOfGroups() {
	const file = store.ResourcesFile
	for _, sid := range sorted(x.Resources.ByID) {
		r := x.Resources.ByID[sid]
		if g := x.groups.ByID[r.Group]; g != nil && r.Failback != nil && *r.Failback == (g.NoFailback != nil && *g.NoFailback) {
			line, _ := x.property(file, x.sections[file][string(sid)], "failback", nil)
			why := "' is overruled by 'nofailback' of group '" + r.Group + "', which is the opposite"
			x.addFindingAt(file, line, "'failback' of '%s%s", sid, why).mergeableAs(sid, "'failback' of ", why[1:]).withAdvice("Set it in the group")
		}
	}
}

func (x *checkRun) misleadingRules() {
	const file = store.RulesFile
	for _, id := range sorted(x.Rules.ByID) {
		if rule := x.Rules.ByID[id]; rule.Disable != nil && !*rule.Disable {
			line, _ := x.property(file, x.sections[file][id], "disable", nil)
			x.addFindingAt(file, line, "'disable 0' disables rule '%s'{, as in the Perl stack|}: any such line does", id).withAdvice("Remove the line")
		}
		x.repeatedNodes(file, id)
	}
	for _, id := range sorted(x.groups.ByID) {
		x.repeatedNodes(store.GroupsFile, id)
	}
}

func (x *checkRun) repeatedNodes(file, id string) {
	line, list := x.property(file, x.sections[file][id], "nodes", nil)
	priorities := map[string]int{}
	for _, entry := range cfgparse.SplitList(list) {
		node, priority, err := hacfg.ParseNodePriority(entry)
		if before, again := priorities[node]; err == nil && again && before != priority {
			x.addFindingAt(file, line, "'%s' gives node '%s' the priorities %d and %d, and only one counts", id, node, before, priority).withAdvice("Name the node once")
		}
		priorities[node] = priority
	}
}

func noEffect(x *checkRun) {
	const file = store.DatacenterFile
	zero := func(limit *float64) bool { return limit != nil && *limit == 0 }
	switch crs := x.Datacenter.CRS; {
	case crs == nil || crs.AutoRebalance == nil || !*crs.AutoRebalance:
	case crs.Mode != hacfg.SchedulerStatic && crs.Mode != hacfg.SchedulerDynamic:
		x.addFindingAt(file, 0, "'ha-auto-rebalance' has no effect with the basic scheduler").withAdvice("Add 'ha=static' or 'ha=dynamic' to the line 'crs'")
	case zero(crs.Threshold) && zero(crs.Margin):
		x.addFindingAt(file, 0, "'ha-auto-rebalance' has no effect while its threshold and its margin are both 0").withAdvice("Raise one of them")
	}
	options, usual := x.fencing.FenceOptions, hacfg.DefaultFenceOptions()
	options.Promises, options.StartAlone, options.DelayGiven = usual.Promises, usual.StartAlone, usual.DelayGiven
	options.StartAloneGiven = usual.StartAloneGiven
	options.Isolation = usual.Isolation
	if options != usual && !x.fencing.Mode.UsesDevices() && x.read(file) {
		x.addFindingAt(store.FenceOptionsFile, 0, "its settings for fence devices have no effect with 'fencing: watchdog'").
			withRemedy(remedy.New("{Run} %s, or remove them", remedy.SetFenceOption("mode", "hardware")))
	}
}
