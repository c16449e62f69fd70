package formats

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
)

// The Perl stack is published with test files for rules and fence devices, and with the
// output of its tests for each file, on a cluster of three nodes.

// PublishedRules returns the output of these tests for a rules.cfg: the log of the
// master, and the rules before and after they are compiled.
func PublishedRules(name string, raw []byte) (string, error) {
	config, problems := hacfg.ParseRules(name, raw)
	var out strings.Builder
	out.WriteString("--- Log ---\n")
	for _, message := range rules.Transform(config, ruleNodes) {
		out.WriteString(message + "\n")
	}
	out.WriteString("--- Config ---\n")
	err := writePretty(&out, ruleSections(config, problems))
	if err == nil {
		out.WriteString("--- Compiled Config ---\n")
		err = writePretty(&out, compiledFields(rules.Compile(config, ruleNodes)))
	}
	return out.String(), err
}

// writePretty writes JSON like Perl's JSON module with canonical and pretty: with a
// space after each key. No value in rules contains a quote followed by a colon.
func writePretty(out *strings.Builder, value any) error {
	text, err := json.MarshalIndent(value, "", "   ")
	out.WriteString(strings.ReplaceAll(string(text), `": `, `" : `) + "\n")
	return err
}

// PublishedFence returns the output of these tests for a fence.cfg: the calls that
// fence each node, one try after the other, until no node has a device left.
func PublishedFence(name string, raw []byte) (string, error) {
	fence, _, err := hacfg.ParseFence(name, raw)
	if err != nil {
		return fmt.Sprintf("[FenceConfig] %v\n", err), nil
	}
	var out strings.Builder
	for try := 0; ; try++ {
		fmt.Fprintf(&out, "[try] %d\n", try)
		left := false
		for _, node := range fenceNodes {
			calls := fence.Commands(node, try)
			if calls == nil {
				fmt.Fprintf(&out, "[%s-cmd] none\n", node)
				continue
			}
			left = true
			slices.SortFunc(calls, byPart)
			for i := range calls {
				line, err := calls[i].Line()
				if err != nil {
					return "", err
				}
				fmt.Fprintf(&out, "[%s-cmd] %s\n", node, line)
			}
		}
		if !left {
			return out.String(), nil
		}
	}
}

// byPart sorts the devices of one try by number.
func byPart(a, b hacfg.FenceCommand) int {
	first, _ := strconv.Atoi(a.Part) // the parser accepts only numbers
	second, _ := strconv.Atoi(b.Part)
	return first - second
}
