//go:build deb

package packaging

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// pageStep is a numbered section of docs/tasks/qualify.md, with its row in the table of resets and restarts.
type pageStep struct {
	number   string
	title    string
	commands []*pageCommand
	resets   []string // nodes
	restarts []string // guests
}

// pageCommand is a line with a prompt, and the lines below it.
type pageCommand struct {
	prompt   string
	line     string
	expected []string
}

var (
	stepHeading = regexp.MustCompile(`^## (\d+)\. (.+)$`)
	promptLine  = regexp.MustCompile(`^(\S+)[#$] (.+)$`)
	tableRow    = regexp.MustCompile(`(?m)^\| *(\d+) *\|([^|]*)\|([^|]*)\|$`)
	lineBreak   = regexp.MustCompile(` \\\n +`)
)

// parseSteps fails for an example that it cannot assign to a command of a step.
func parseSteps(page string) ([]*pageStep, error) {
	var steps []*pageStep
	var command *pageCommand // of the previous line
	for line := range strings.SplitSeq(lineBreak.ReplaceAllString(page, " "), "\n") {
		example, isExample := strings.CutPrefix(line, "    ")
		heading := stepHeading.FindStringSubmatch(line)
		prompt := promptLine.FindStringSubmatch(example)
		switch {
		case strings.HasPrefix(line, "```"):
			return nil, errors.New("examples must be indented")
		case heading != nil:
			steps = append(steps, &pageStep{number: heading[1], title: heading[2]})
			command = nil
		case !isExample:
			command = nil
		case prompt != nil && len(steps) > 0:
			command = &pageCommand{prompt: prompt[1], line: prompt[2]}
			step := steps[len(steps)-1]
			step.commands = append(step.commands, command)
		case command != nil:
			command.expected = append(command.expected, example)
		default:
			return nil, fmt.Errorf("%q belongs to no command of a step", example)
		}
	}
	if err := parseTable(page, steps); err != nil {
		return nil, err
	}
	return steps, nil
}

func parseTable(page string, steps []*pageStep) error {
	for _, row := range tableRow.FindAllStringSubmatch(page, -1) {
		i := slices.IndexFunc(steps, func(s *pageStep) bool { return s.number == row[1] })
		if i < 0 {
			return fmt.Errorf("the table has a step %s, which does not exist", row[1])
		}
		steps[i].resets = strings.Fields(row[2])
		for id := range strings.FieldsSeq(row[3]) {
			steps[i].restarts = append(steps[i].restarts, "vm:"+id)
		}
	}
	return nil
}

// missingFrom returns the expected lines that are not part of any line of an output.
func (c *pageCommand) missingFrom(output string) []string {
	var missing []string
	for _, expected := range c.expected {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(expected), ` \.\.\. `, ".*")
		if !regexp.MustCompile(pattern).MatchString(output) {
			missing = append(missing, expected)
		}
	}
	return missing
}
