// Package sections parses the answer of a script that has run on a node. Each section begins with a line "@@ NAME", and the last
// is "end". The script indents their content, so that no text in it can pass for a heading.
package sections

import (
	"fmt"
	"strings"
)

// Parse returns the lines of each section that are not empty. It fails unless the script has come to its end.
func Parse(out string) (map[string][]string, error) {
	all, section, last := map[string][]string{}, "", ""
	for line := range strings.Lines(out) {
		text := strings.TrimSpace(line)
		if text == "" {
			continue
		}
		last = text
		if strings.HasPrefix(line, "@@ ") {
			section = strings.TrimPrefix(text, "@@ ")
			all[section] = nil
		} else {
			all[section] = append(all[section], text)
		}
	}
	if section != "end" {
		return nil, fmt.Errorf("its answer ends with %.80q", last)
	}
	return all, nil
}
