package wdconfig

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Problem is a line that does not do what it seems to do.
type Problem struct {
	Line int // from 1
	Text string
}

// Problems returns the problems of a file. [Read] reports a file that cannot be read.
func Problems(path string) []Problem {
	data, _ := os.ReadFile(path)
	_, problems := Parse(data)
	return problems
}

// blanks are the white space of systemd within a line.
const blanks = " \t"

var (
	lineEnd    = regexp.MustCompile(`\r\n|\r|\n`)
	assignment = regexp.MustCompile(`(?i)(?:WATCHDOG|HISTORY)_\w*[ \t]*=`)
	// appended finds a setting that ">>" has put at the end of a comment: it follows a word
	// directly, or another setting that begins the comment. The file that pve-ha-manager
	// ships ends with such a comment, and without a newline.
	appended   = regexp.MustCompile(`(?i)(?:[\w.)]|^[#; \t]*(?:WATCHDOG|HISTORY)_\w*=.*)((?:WATCHDOG|HISTORY)_\w*)[ \t]*:?=`)
	moduleName = regexp.MustCompile(`^[\w-]+([ \t]|$)`)
)

// Parse returns the settings of a file, and its problems. The file is also an
// EnvironmentFile of systemd, through which the C multiplexer gets its module. So that all
// agree, a line that systemd does not understand is not read here either, but named.
func Parse(data []byte) (Settings, []Problem) {
	if at := bytes.IndexByte(data, 0); at >= 0 {
		line := len(lineEnd.FindAll(data[:at], -1)) + 1
		return Settings{}, []Problem{{line, "the file is ignored, because it has zero bytes, as UTF-16 does: save it as UTF-8"}}
	}
	p := parser{settings: Settings{}, lines: map[string]int{}}
	for i, line := range lineEnd.Split(string(data), -1) {
		p.line = i + 1
		p.parse(strings.Trim(line, blanks))
	}
	return p.settings, p.problems
}

type parser struct {
	settings Settings
	lines    map[string]int // of each setting
	line     int
	problems []Problem
}

func (p *parser) problem(format string, args ...any) {
	p.problems = append(p.problems, Problem{p.line, fmt.Sprintf(format, args...)})
}

func (p *parser) parse(line string) {
	line, marked := strings.CutPrefix(line, "\ufeff")
	key, value, assigns := strings.Cut(line, "=")
	key = strings.Trim(key, blanks)
	switch words := strings.Fields(key); {
	case line == "":
	case line[0] == '#' || line[0] == ';':
		if found := appended.FindStringSubmatch(line); found != nil {
			p.problem("%s is ignored, because it is at the end of a comment: put it on a line of its own", found[1])
		}
	case marked:
		p.problem("the line is ignored, because it begins with a byte-order mark: remove it")
	case !assigns:
		p.problem("the line is ignored: it must be NAME=VALUE")
	case len(words) == 2 && words[0] == "export":
		p.problem("the line is ignored, because systemd does not know 'export': remove that word")
	case !slices.Contains(keys, key):
		p.problem("the unknown setting %+q is ignored: there are %s", key, strings.Join(keys, ", "))
	default:
		p.set(key, plainValue(value))
	}
	if strings.HasSuffix(line, `\`) {
		p.problem("the line ends with a backslash, at which systemd may join it with the next: remove it")
	}
}

func (p *parser) set(key, value string) {
	if earlier, again := p.lines[key]; again && p.settings[key] != value {
		p.problem("%s replaces the one in line %d", key, earlier)
	}
	p.settings[key], p.lines[key] = value, p.line
	switch {
	case value == "":
	case assignment.MatchString(value):
		p.problem("another setting is read as a part of the value of %s: put each on a line of its own", key)
	case strings.ContainsAny(value, `"'`):
		p.problem("the quotes in the value of %s do not enclose it", key)
	case key == HistorySize:
		if _, err := p.settings.HistoryBytes(); err != nil {
			p.problem("%v", err)
		}
	case key == Module:
		if !moduleName.MatchString(value) {
			p.problem("%s is %+q, and must be the name of a module", key, value)
		}
	default:
		// The longest client timeout with the shortest others contradicts no value.
		alone := Settings{Profile: "fast", ClientTimeout: "60"}
		alone[key] = value
		if _, err := alone.timeouts(); err != nil {
			p.problem("%v", err)
		}
	}
}
