package cfgparse

import "strings"

// Bare returns a section-config file without what people write freely, for a copy that leaves the
// cluster. Comments and the property "comment" are left out, and a line that is not understood
// becomes a question mark. The rest is read as before.
func Bare(raw []byte) string {
	tree := Parse(raw)
	var text strings.Builder
	for number := 1; number <= tree.Len(); number++ {
		line := tree.Line(number)
		if key, _, _, _ := SplitProperty(line.Text); line.Kind == LineComment || line.Kind == LineProperty && key == "comment" {
			continue
		}
		if line.Kind == LineIgnored && strings.TrimSpace(line.Text) != "" {
			line.Text = "?"
		}
		text.WriteString(line.Text + "\n")
	}
	return text.String()
}
