package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"pveha/internal/store"
)

// Check replays the recordings in the files and reports each one with a different
// result: its ID and what differs. If several recordings have the same ID, the last one
// is used, so that a newer recording replaces an older one. Check returns an error if a
// file cannot be read or has no recordings.
func Check(paths []string, out io.Writer) (passed, failed int, err error) {
	list, err := loadExceptions()
	if err != nil {
		return 0, 0, err
	}
	recordings, err := load(paths...)
	if err != nil {
		return 0, 0, err
	}
	for i := range recordings {
		r := &recordings[i]
		o, err := r.replay(context.Background())
		if err != nil {
			return passed, failed, fmt.Errorf("recording %s cannot be replayed: %w", r.ID, err)
		}
		differences := append(list.judge(r.ID, compare(r, o)), list.unexplained(r, o)...)
		if len(differences) == 0 {
			passed++
			continue
		}
		failed++
		if err := report(out, r, differences); err != nil {
			return passed, failed, err
		}
	}
	return passed, failed, nil
}

func report(out io.Writer, r *recording, differences []difference) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s: ha-manager %s: differs\n", r.ID, abridge(strings.Join(r.Argv, " ")))
	for _, d := range differences {
		fmt.Fprintf(&b, "    %s\n", d.text)
	}
	_, err := out.Write(b.Bytes())
	return err
}

// field is a part of the result of a call.
type field string

const (
	fieldStdout field = "stdout"
	fieldStderr field = "stderr"
	fieldExit   field = "exit"
	fieldFiles  field = "files"
)

// difference is one part that differs.
type difference struct {
	field field
	text  string
	// leftover marks an exit status that differs only because the Perl command exited
	// with a leftover error number.
	leftover bool
}

// exitOfPerl is the exit status of a Perl program that dies without a leftover error
// number.
const exitOfPerl = 255

// compare returns the differences between a recording and the actual result.
func compare(r *recording, o outcome) []difference {
	if r.refusedNewer() || o.refusedToTangle() {
		return nil
	}
	o.stdout, o.stderr = withoutAdditions(o.stdout), withoutAdditions(o.stderr)
	o = withoutDamageReport(r, o)
	var all []difference
	add := func(f field, what, want, got string) {
		if want != got {
			all = append(all, difference{field: f, text: fmt.Sprintf("%s: want %s, got %s", what, abridge(want), abridge(got))})
		}
	}
	add(fieldStdout, "stdout", sortNodes(r.Stdout), withoutNewer(sortNodes(r.Stdout), sortNodes(o.stdout)))
	add(fieldStderr, "stderr", sortErrors(withoutWarnings(r.Stderr)), sortErrors(withoutIgnoredRules(o.stderr)))
	if r.Exit != o.exit {
		all = append(all, difference{
			field: fieldExit, text: fmt.Sprintf("exit: want %d, got %d", r.Exit, o.exit),
			leftover: r.Exit != 0 && r.Exit != exitOfPerl && o.exit != 0,
		})
	}
	want := r.filesAfter()
	names := map[string]bool{}
	for name := range want {
		names[name] = true
	}
	for name := range o.files {
		names[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if text, ok := o.files[name]; ok {
			o.files[name] = withoutKept(name, want[name], text)
		}
		add(fieldFiles, "file "+name, r.content(want, name), r.content(o.files, name))
	}
	return all
}

// content returns a file that may be missing.
func (r *recording) content(files map[string]string, name string) string {
	data, ok := files[name]
	if !ok {
		return "no file"
	}
	if name == store.RulesFile && len(r.Argv) > 1 && r.Argv[0] == "rules" && r.Argv[1] == "add" {
		sections := strings.SplitAfter(data, "\n\n")
		slices.Sort(sections)
		data = strings.Join(sections, "")
	}
	return "content " + sortNodes(data)
}

// sortNodes sorts the nodes of groups.
func sortNodes(text string) string {
	const start = "\tnodes "
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if list, ok := strings.CutPrefix(line, start); ok {
			nodes := strings.Split(list, ",")
			slices.Sort(nodes)
			lines[i] = start + strings.Join(nodes, ",")
		}
	}
	return strings.Join(lines, "\n")
}

// withoutWarnings removes the warnings of the Perl interpreter about the Perl command.
func withoutWarnings(text string) string {
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "Use of uninitialized value ")
	}), "")
}

var unexpected = regexp.MustCompile(`unexpected property '[a-z_-]+'`)

// sortErrors sorts the lines of a list of errors, and ignores which one of several
// unexpected properties is named.
func sortErrors(text string) string {
	text = unexpected.ReplaceAllString(text, "unexpected property")
	if !strings.Contains(text, "400 Parameter verification failed.\n") && !strings.Contains(text, ": 400 Rule '") {
		return text
	}
	lines := strings.Split(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// abridge returns a text as one line of limited length.
func abridge(text string) string {
	const limit = 700
	shown := fmt.Sprintf("%q", text)
	if len(shown) > limit {
		return shown[:limit] + "..."
	}
	return shown
}
