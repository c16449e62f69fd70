package drift

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"pveha/internal/release"
)

// Check compares the checkout in a directory with the release that this project is equal
// to, and writes what is new and what differs. It returns false if there is anything to
// report. The directory may also contain only published tests. In the checkout of a package
// that runs ha-manager, Check looks for calls that are new.
func Check(dir string, out io.Writer) (same bool, err error) {
	if name, version := callerIn(dir); name != "" {
		return reportCalls(dir, name, version, out)
	}
	c, err := read(dir)
	if err != nil {
		return false, err
	}
	var b bytes.Buffer
	same = c.report(known(), &b)
	_, err = out.Write(b.Bytes())
	return same, err
}

// Index writes the list of files and tests of a checkout. Once this project is equal to
// that release, the list becomes known.txt.
func Index(dir string, out io.Writer) error {
	c, err := read(dir)
	if err != nil {
		return err
	}
	return c.items.write(out)
}

// news returns how an item has changed since the last compared release.
func news(was, is index, i item) string {
	switch {
	case was[i] == "":
		return "new"
	case is[i] == "":
		return "gone"
	case was[i] != is[i]:
		return "changed"
	}
	return "as before"
}

func (c *checkout) report(was index, out io.Writer) (same bool) {
	same = true
	if c.version != "" {
		fmt.Fprintf(out, "This is pve-ha-manager %s. pve-ha-go equals %s, as compared in %s.\n", c.version, release.Equal, release.Compared)
		if c.changelog != "" {
			fmt.Fprintf(out, "\n%s\n", c.changelog)
			same = false
		}
		same = c.reportFiles(was, out) && same
	}
	return c.reportTests(was, out) && same
}

// reportFiles lists the changed source files.
func (c *checkout) reportFiles(was index, out io.Writer) (same bool) {
	var lines []string
	all := maps.Clone(was)
	maps.Copy(all, c.items)
	for i := range all {
		if what := news(was, c.items, i); i.kind == kindFile && what != "as before" {
			lines = append(lines, fmt.Sprintf("  %-8s %s\n", what, i.name))
		}
	}
	if len(lines) > 0 {
		slices.Sort(lines)
		fmt.Fprintf(out, "\nSources that are not as they were:\n%s", strings.Join(lines, ""))
	}
	if unknown := release.UnknownFiles(c.packaged); len(unknown) > 0 {
		fmt.Fprintf(out, "\nIts package has new files, and beside it pve-ha-switch keeps the Perl stack:\n  %s\n", strings.Join(unknown, "\n  "))
	}
	return len(lines) == 0
}

// reportTests shows each difference, then lists what is new or different, and the
// totals.
func (c *checkout) reportTests(was index, out io.Writer) (same bool) {
	var lines []string
	differ := 0
	for _, t := range c.tests {
		result := "equal"
		if t.difference != "" {
			fmt.Fprintf(out, "\n%s", t.difference)
			result = "differs"
			differ++
		}
		if what := news(was, c.items, t.item); what != "as before" || t.difference != "" {
			lines = append(lines, fmt.Sprintf("  %-8s %-9s %s\n", result, what, t.item))
		}
	}
	if c.version != "" {
		for i := range was {
			if i.kind != kindFile && c.items[i] == "" {
				lines = append(lines, fmt.Sprintf("  %-8s %-9s %s\n", "", "gone", i))
			}
		}
	}
	if len(lines) > 0 {
		slices.Sort(lines)
		fmt.Fprintf(out, "\nPublished tests that are new, or differ:\n%s", strings.Join(lines, ""))
	}
	fmt.Fprintf(out, "\n%d published tests are equal, %d differ\n", len(c.tests)-differ, differ)
	return len(lines) == 0
}
