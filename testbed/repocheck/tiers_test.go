package repocheck_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// stubSections replaces the sections of .ci/run. Each one logs its name and seed. A file in bin can make it
// fail, or interrupt the run as Ctrl-C does.
const stubSections = `
gate=(generated build one two) nightly=(one two three) full=(one two three) computing=(two)
tools() { :; }
clean_tree() { :; }
run_section() {
    echo "$1 $seed" >>bin/calls
    if [ -e "bin/interrupt-$1" ]; then
        rm "bin/interrupt-$1"
        kill -INT $$
        return 1
    fi
    [ ! -e "bin/fail-$1" ]
    echo "$1 has reached its end"
}
`

// checkout is a repository with the scripts of CI and stubSections.
type checkout struct {
	t   *testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	t.Helper()
	c := checkout{t, t.TempDir()}
	require.NoError(t, os.CopyFS(filepath.Join(c.dir, ".ci"), os.DirFS(root+"/.ci")))
	require.NoError(t, os.Mkdir(filepath.Join(c.dir, "bin"), 0o750))
	c.write(".ci/sections.sh", stubSections)
	c.git("init")
	c.commit()
	return c
}

func (c checkout) write(name, text string) {
	require.NoError(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
}

func (c checkout) git(args ...string) {
	git := exec.CommandContext(c.t.Context(), "git", args...)
	git.Dir = c.dir
	git.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "HOME=" + c.dir}
	output, err := git.CombinedOutput()
	require.NoError(c.t, err, "%s", output)
}

func (c checkout) commit() {
	c.git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--allow-empty", "-m", "test")
}

// ciRun is the result of a call of .ci/run.
type ciRun struct {
	status   int
	output   string
	sections []string // that it has begun
	seed     string
}

func (c checkout) run(args ...string) ciRun {
	c.write("bin/calls", "")
	cmd := exec.CommandContext(c.t.Context(), "bash", append([]string{".ci/run"}, args...)...)
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	output, _ := cmd.CombinedOutput() // the caller checks the status
	r := ciRun{status: cmd.ProcessState.ExitCode(), output: string(output)}
	calls, err := os.ReadFile(filepath.Join(c.dir, "bin", "calls"))
	require.NoError(c.t, err)
	for line := range strings.Lines(string(calls)) {
		words := strings.Fields(line)
		r.sections = append(r.sections, words[0])
		r.seed = words[1]
	}
	return r
}

func TestCIRun(t *testing.T) {
	t.Run("the gate stops at a failure", func(t *testing.T) {
		c := newCheckout(t)
		c.write("bin/fail-generated", "")
		r := c.run()
		require.Equal(t, 1, r.status, r.output)
		require.Equal(t, []string{"generated"}, r.sections)
	})

	t.Run("the gate fails with a section in the background", func(t *testing.T) {
		c := newCheckout(t)
		require.Zero(t, c.run().status)
		c.write("bin/fail-two", "")
		r := c.run()
		require.Equal(t, 1, r.status, r.output)
		require.Contains(t, r.output, "two: FAILED")
	})

	t.Run("full continues after a failure", func(t *testing.T) {
		c := newCheckout(t)
		c.write("bin/fail-two", "")
		r := c.run("full")
		require.Equal(t, 1, r.status, r.output)
		require.Equal(t, []string{"one", "two", "three"}, r.sections)
		require.NotContains(t, r.output, "two has reached its end")
		require.Regexp(t, `(?m)^two +FAILED .*\nthree +passed `, r.output)

		require.NoError(t, os.Remove(filepath.Join(c.dir, "bin", "fail-two")))
		require.Equal(t, 1, c.run("full").status, "the failure is recorded")
		require.Equal(t, []string{"two"}, c.run("full", "two").sections)
		r = c.run("full")
		require.Zero(t, r.status, r.output)
		require.Empty(t, r.sections)

		c.commit()
		require.Len(t, c.run("full").sections, 3, "the results belong to a commit")
	})

	for _, tier := range []string{"full", "nightly"} {
		t.Run(tier+" resumes", func(t *testing.T) {
			c := newCheckout(t)
			c.write("bin/interrupt-two", "")
			first := c.run(tier)
			require.Equal(t, 130, first.status, first.output)
			require.Equal(t, []string{"one", "two"}, first.sections)
			second := c.run(tier)
			require.Zero(t, second.status, second.output)
			require.Equal(t, []string{"two", "three"}, second.sections)
			require.Equal(t, first.seed, second.seed)
			require.Contains(t, second.output, "All 3 sections passed")
		})
	}

	t.Run("nightly has a new seed each time", func(t *testing.T) {
		c := newCheckout(t)
		first, second := c.run("nightly"), c.run("nightly")
		require.Len(t, second.sections, 3)
		require.NotEqual(t, first.seed, second.seed)
		require.Contains(t, second.output, "nightly with seed "+second.seed)
	})
}

// The page has a row for each section, and its cell for a tier is empty unless the tier runs that section.
func TestManualListsTheSectionsOfEachTier(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/development/testing.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "| Section |")
	table, _, _ = strings.Cut(table, "\n\n")
	sectionName := regexp.MustCompile("`([a-z0-9-]+)`")
	for column, tier := range map[int][]string{3: nil, 4: {"nightly"}, 5: {"full"}} {
		var listed []string
		for _, row := range strings.Split(table, "\n")[2:] {
			cells := strings.Split(row, "|")
			if strings.TrimSpace(cells[column]) == "" {
				continue
			}
			for _, match := range sectionName.FindAllStringSubmatch(cells[1], -1) {
				listed = append(listed, match[1])
			}
		}
		output, err := exec.CommandContext(t.Context(), root+"/.ci/run", append([]string{"list"}, tier...)...).Output()
		require.NoError(t, err)
		require.ElementsMatch(t, strings.Fields(string(output)), listed, tier)
	}
}
