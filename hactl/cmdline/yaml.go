package cmdline

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"pveha/cfgparse"
	"pveha/internal/inert"
	"pveha/internal/perljson"
)

// yamlText returns a value as a YAML document.
func yamlText(value any) string {
	if !hasMembers(value) {
		return "--- " + yamlScalar(value) + "\n"
	}
	return "---\n" + yamlBlock(value, "", "")
}

// quoted is a text that is written in quotes.
type quoted string

// unambiguous quotes the texts that some readers of YAML take for a boolean, a number or a time, such as
// off and 03:00. The Perl command does not.
func unambiguous(value any) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = unambiguous(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = unambiguous(v[key])
		}
	case string:
		_, boolean := cfgparse.ParseBool(v)
		if boolean || strings.IndexAny(v, "0123456789+.=<") == 0 || slices.Contains([]string{"y", "n", "null"}, strings.ToLower(v)) {
			return quoted(v)
		}
	}
	return value
}

// yamlBlock writes a non-empty list or object. first is the prefix of the first line,
// indent that of the others.
func yamlBlock(value any, first, indent string) string {
	var b strings.Builder
	put := func(key string, value any, childIndent string) {
		lead := first + key
		first = indent
		switch {
		case !hasMembers(value):
			b.WriteString(fold(lead, yamlScalar(value), childIndent) + "\n")
		case key == "- ":
			b.WriteString(yamlBlock(value, lead, childIndent))
		default:
			b.WriteString(strings.TrimSuffix(lead, " ") + "\n" + yamlBlock(value, childIndent, childIndent))
		}
	}
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			put("- ", item, indent+"  ")
		}
	case []string:
		for _, item := range v {
			put("- ", item, indent+"  ")
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			childIndent := indent
			if _, isObject := v[key].(map[string]any); isObject || !hasMembers(v[key]) {
				childIndent += "  "
			}
			put(yamlScalar(key)+": ", v[key], childIndent)
		}
	}
	return b.String()
}

// hasMembers reports whether a value is a non-empty list or object.
func hasMembers(value any) bool {
	switch v := value.(type) {
	case []any:
		return len(v) > 0
	case []string:
		return len(v) > 0
	case map[string]any:
		return len(v) > 0
	}
	return false
}

// yamlWidth is the column after which a line is broken at the next space.
const yamlWidth = 80

// fold writes a value after its key and breaks lines that are too long.
func fold(lead, value, indent string) string {
	if strings.HasPrefix(value, "\"") {
		return lead + value
	}
	column := utf8.RuneCountInString(lead)
	var b strings.Builder
	b.WriteString(lead)
	runes := []rune(value)
	for i, r := range runes {
		inner := i > 0 && i < len(runes)-1 && runes[i-1] != ' ' && runes[i+1] != ' '
		if r == ' ' && inner && column > yamlWidth {
			b.WriteString("\n" + indent)
			column = len(indent)
			continue
		}
		b.WriteRune(r)
		column++
	}
	return b.String()
}

// yamlScalar writes a single value. It is quoted if it would otherwise be read as
// something else.
func yamlScalar(value any) string {
	switch v := value.(type) {
	case nil:
		return "~"
	case []any, []string:
		return "[]"
	case map[string]any:
		return "{}"
	case string:
		return yamlString(v)
	case bool:
		return strconv.FormatBool(v)
	case quoted:
		return yamlDouble(string(v))
	}
	return perljson.Text(value)
}

func yamlString(s string) string {
	switch {
	case !utf8.ValidString(s) || strings.ContainsFunc(s, unprintable):
		return yamlDouble(s)
	case !slices.Contains([]string{"", "~", "null", "true", "false"}, s) && !looksLikeNumber(s) && yamlPlain(s):
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", "''") + "'"
}

// unprintable reports whether YAML needs an escape for a character.
func unprintable(r rune) bool {
	return r < ' ' || inert.Active(r) || r == 0xfeff || r == utf8.RuneError || r > 0xffff
}

func looksLikeNumber(s string) bool {
	_, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	return err == nil && !strings.Contains(s, "_")
}

// yamlPlain reports whether a text needs no quotes.
func yamlPlain(s string) bool {
	if strings.HasPrefix(s, "---") || strings.HasPrefix(s, "...") || strings.TrimSpace(s) != s {
		return false
	}
	if strings.ContainsAny(s[:1], "#,[]{}&*!|>'\"%@`") {
		return false
	}
	if strings.ContainsAny(s[:1], "-?:") && (len(s) == 1 || s[1] == ' ') {
		return false
	}
	return !strings.Contains(s, ": ") && !strings.Contains(s, " #") && !strings.HasSuffix(s, ":")
}

func yamlDouble(s string) string {
	out := []byte{'"'}
	for _, r := range s {
		switch {
		case r == '\n':
			out = append(out, `\n`...)
		case r == '\t':
			out = append(out, `\t`...)
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case r == 0x85:
			out = append(out, `\N`...)
		case unprintable(r) && r <= 0xff:
			out = fmt.Appendf(out, `\x%02X`, r)
		case unprintable(r) && r <= 0xffff:
			out = fmt.Appendf(out, `\u%04X`, r)
		case unprintable(r):
			out = fmt.Appendf(out, `\U%08X`, r)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return string(append(out, '"'))
}
