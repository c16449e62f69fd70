package cli

import (
	"regexp"
	"slices"
	"strings"

	"pveha/compat/internal/formats"
	"pveha/hactl/cmdline"
)

// Some differences affect many calls: output that later releases of the Perl command
// added, and intended changes of pve-ha-go. They are removed from the result, so that
// everything else about the call is still compared.

// withoutNewer removes from the output what was added after pve-ha-manager 5.2.0 and is
// not in the recording: the descriptions of new options, and the affinity in lists of
// node affinity rules.
func withoutNewer(want, got string) string {
	if want == got {
		return got
	}
	paragraphs := slices.DeleteFunc(strings.SplitAfter(got, "\n\n"), func(p string) bool {
		return strings.HasPrefix(p, "  --auto-rebalance ") ||
			strings.HasPrefix(p, "  --affinity ") && strings.Contains(p, "on the given nodes ('positive')")
	})
	if text := strings.Join(paragraphs, ""); text == want {
		return text
	}
	for _, affinity := range []string{
		`"affinity":"positive",`, "\"affinity\" : \"positive\",\n      ", "affinity: positive\n  ", // JSON, pretty JSON, YAML
	} {
		got = withoutAdded(want, got, affinity)
	}
	return got
}

// withoutAdditions removes the lines below a help or a usage that name what the Perl command does not have.
// Any other text stays whole, and so does one that has more than indented lines below the heading.
func withoutAdditions(text string) string {
	above, below, _ := strings.Cut(text, cmdline.AdditionsHeading())
	if !patternSynopsis.MatchString(above) || patternUnindented.MatchString(below) {
		return text
	}
	return above
}

var (
	patternSynopsis   = regexp.MustCompile(`(?m)^(USAGE: )?ha-manager `)
	patternUnindented = regexp.MustCompile(`(?m)^\S`)
)

// withoutAdded removes text wherever want does not have it.
func withoutAdded(want, got, text string) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(got, text)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		if at := b.Len(); at <= len(want) && strings.HasPrefix(want[at:], text) {
			b.WriteString(text)
		}
		got = after
	}
}

// refusedNewer reports whether the recorded release rejected the call because of an
// option that was added later.
func (r *recording) refusedNewer() bool {
	return strings.Contains(r.Stderr, "Unknown option: auto-rebalance") ||
		slices.Contains(r.Argv, "node-affinity") && strings.Contains(r.Stderr, "affinity: property is not defined in schema")
}

// refusedToTangle reports whether pve-ha-go refused to edit a file with two sections that
// are not separated by an empty line. The Perl command loses the second one.
func (o *outcome) refusedToTangle() bool {
	return strings.Contains(o.stderr, "because no empty line stands between them")
}

// withoutKept removes from a configuration file what the Perl command loses and pve-ha-go
// keeps: comments, and lines that are not understood.
func withoutKept(name, want, got string) string {
	if canonical, err := formats.Canonical(name, []byte(got)); err == nil && want != got {
		return string(canonical)
	}
	return got
}

// withoutIgnoredRules removes the messages about rules that are not applied because a
// part of them is not understood. The Perl command has no such messages.
func withoutIgnoredRules(stderr string) string {
	lines := strings.SplitAfter(stderr, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "rule '") && strings.Contains(line, "' is not applied: ")
	}), "")
}

// damagePrefix is what pve-ha-go puts before the message of the Perl command about a status file that is no JSON.
var damagePrefix = regexp.MustCompile(`(?m)^cannot read /etc/pve/(ha/manager|nodes/[^/]+/lrm)_status line [0-9]+: `)

// withoutDamageReport removes the name of a damaged status file from the error, and the rest of the
// status that is shown with it. The Perl command names no file and shows nothing, when it is needed
// most. Its message and its exit status are still compared.
func withoutDamageReport(r *recording, o outcome) outcome {
	if r.Exit == 0 || !damagePrefix.MatchString(o.stderr) {
		return o
	}
	o.stderr = damagePrefix.ReplaceAllString(o.stderr, "")
	if r.Stdout == "" && strings.Contains(o.stdout, "\ndamaged /etc/pve/") {
		o.stdout = ""
		// pve-ha-go has continued to read files to which the Perl command did not get.
		o.stderr = o.stderr[max(0, strings.LastIndex(o.stderr, r.Stderr)):]
	}
	return o
}
