package drift

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"pveha/compat/internal/callers"
)

// heading matches the first line of the changelog of any package.
var heading = regexp.MustCompile(`^(\S+) \((\S+)\)`)

// callerIn returns the package and its version if a directory is the checkout of one that runs
// ha-manager, else "".
func callerIn(dir string) (name, version string) {
	changelog, _ := os.ReadFile(filepath.Join(dir, "debian", "changelog")) // read reports its errors
	if m := heading.FindSubmatch(changelog); len(m) > 2 && callers.Covers(string(m[1])) {
		return string(m[1]), string(m[2])
	}
	return "", ""
}

// reportCalls lists the calls of ha-manager in a checkout that are not known.
func reportCalls(dir, name, version string, out io.Writer) (same bool, err error) {
	calls, err := callers.Find(name, os.DirFS(dir))
	if err != nil {
		return false, fmt.Errorf("cannot read %s: %w", dir, err)
	}
	if len(calls) == 0 {
		return false, fmt.Errorf("no call of ha-manager in %s, although %s has some", dir, name)
	}
	var lines []string
	for _, c := range calls {
		if !c.Known() {
			line := strconv.Quote(fmt.Sprintf("%s:%d %s: ha-manager %s", c.File, c.Line, c.Routine, strings.Join(c.Args, " ")))
			lines = append(lines, "  "+line[1:len(line)-1]+"\n")
		}
	}
	fmt.Fprintf(out, "This is %s %s.\n", name, version)
	if len(lines) > 0 {
		fmt.Fprintf(out, "\nCalls that are new:\n%s", strings.Join(lines, ""))
	}
	fmt.Fprintf(out, "\n%d calls of ha-manager are known, %d are new\n", len(calls)-len(lines), len(lines))
	return len(lines) == 0, nil
}
