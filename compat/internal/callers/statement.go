package callers

import (
	"regexp"
	"slices"
	"strings"
)

// Words that stand for what the source does not show.
const (
	anything = "*"
	anyList  = "..."
)

// statement is a mention of the command in Perl. It understands as much as the known calls need:
// a list or a string, options that are pushed onto the list, and variables with a few values.
type statement struct {
	file          string
	before, after string // the rest of its routine
}

var (
	listVariable = regexp.MustCompile(`[$@](\w+)\s*=\s*[\[(]\s*['"][\w/]*$`)
	interpolated = regexp.MustCompile(`\$\{?\w+\}?(->\{[^}]*\})*`)
	quoted       = regexp.MustCompile(`^(?:'([^']*)'|"([^"]*)")$`)
	modifier     = regexp.MustCompile(`(?s)\s(if|unless|for|foreach)\s.*`)
	either       = regexp.MustCompile(`^[^?]*\?\s*('[^']*')\s*:\s*('[^']*')$`)
	parameter    = regexp.MustCompile(`^(?:\$param->\{|extract_param\(\$param,\s*)['"]?([\w-]+)['"]?[})]$`)
	variable     = regexp.MustCompile(`^\$\w+$`)
	hashKey      = regexp.MustCompile(`([\w-]+)['"]?\s*=>`)
)

// calls returns the arguments: without what is pushed onto them, and then with each push.
func (s statement) calls() [][]string {
	rest, isList := strings.CutPrefix(s.after, "'")
	if !isList {
		rest, isList = strings.CutPrefix(s.after, `"`)
	}
	if !isList {
		line := interpolated.ReplaceAllString(s.after, anything)
		return [][]string{strings.Fields(line[:strings.IndexAny(line+"\n", "'\"`);|\n")])}
	}
	plain := s.extend([][]string{nil}, rest)
	calls := plain
	name := listVariable.FindStringSubmatch(s.before)
	if name == nil {
		return calls
	}
	push := regexp.MustCompile(`push\s*\(?\s*(?:\$` + name[1] + `->@\*|@\{?\$?` + name[1] + `\}?)\s*,`)
	scope := regexp.MustCompile(`my [$@]`+name[1]+`\b`).Split(s.after, 2)[0]
	for _, at := range push.FindAllStringIndex(scope, -1) {
		inner := statement{file: s.file, before: s.before + scope[:at[0]]}
		calls = append(slices.Clip(calls), inner.extend(plain, scope[at[1]:])...)
	}
	return calls
}

// extend appends the list at the beginning of text to each call, in every combination of its values.
func (s statement) extend(calls [][]string, text string) [][]string {
	for _, expression := range items(text) {
		var longer [][]string
		for _, call := range calls {
			for _, value := range s.values(expression) {
				longer = append(longer, append(slices.Clip(call), value))
			}
		}
		calls = longer
	}
	return calls
}

// items splits text at its commas, up to the bracket or the semicolon that ends the list.
func items(text string) (list []string) {
	var quote rune
	depth, begin := 0, 0
	for i, c := range text {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"':
			quote = c
		case strings.ContainsRune("([{", c):
			depth++
		case strings.ContainsRune(")]}", c) && depth > 0:
			depth--
		case strings.ContainsRune(",;)]}", c) && depth == 0:
			if item := strings.TrimSpace(text[begin:i]); item != "" {
				list = append(list, item)
			}
			begin = i + 1
			if c != ',' {
				return list
			}
		}
	}
	return list
}

// values returns the words that an expression may be.
func (s statement) values(expression string) []string {
	if !quoted.MatchString(expression) {
		expression = strings.TrimSpace(modifier.ReplaceAllString(expression, ""))
	}
	if m := quoted.FindStringSubmatch(expression); m != nil {
		if name, ok := strings.CutPrefix(m[2], "--$"); ok {
			return s.optionNames(strings.Trim(name, "{}"))
		}
		return []string{m[1] + interpolated.ReplaceAllString(m[2], anything)}
	}
	if m := either.FindStringSubmatch(expression); m != nil {
		return append(s.values(m[1]), s.values(m[2])...)
	}
	if m := parameter.FindStringSubmatch(expression); m != nil {
		if list, _, ok := last(m[1]+`['"]?\s*=>\s*\{[^{}]*?enum\s*=>\s*\[([^]]*\])`, s.before); ok && items(list) != nil {
			var all []string
			for _, item := range items(list) {
				all = append(all, statement{}.values(item)...)
			}
			return all
		}
	}
	if variable.MatchString(expression) {
		if value, at, ok := last(`my \`+expression+`\s*=\s*([^;]*);`, s.before); ok {
			return statement{file: s.file, before: s.before[:at]}.values(strings.TrimSpace(value))
		}
	}
	if strings.Contains(expression, "@") || strings.HasPrefix(expression, "map") || strings.HasPrefix(expression, "qw") {
		return []string{anyList}
	}
	return []string{anything}
}

// optionNames returns the options that are made of the variable of a loop over the keys of a hash.
func (s statement) optionNames(name string) (options []string) {
	hash, _, _ := last(`for(?:each)? my \$`+regexp.QuoteMeta(name)+`\s*\((?:sort )?keys [%$]+(\w+)`, s.before)
	content, _, _ := last(`my [$%]`+hash+`\s*=\s*[{(]([^;]*);`, s.file)
	for _, item := range items(content) {
		if key := hashKey.FindStringSubmatch(item); key != nil {
			options = append(options, "--"+key[1])
		} else {
			options = append(options, "--"+anything)
		}
	}
	if options == nil {
		return []string{"--" + anything}
	}
	return options
}

// last returns the group of the last match of a pattern, and where that match begins.
func last(pattern, text string) (group string, at int, ok bool) {
	all := regexp.MustCompile(pattern).FindAllStringSubmatchIndex(text, -1)
	if all == nil {
		return "", 0, false
	}
	m := all[len(all)-1]
	return text[m[2]:m[3]], m[0], true
}
