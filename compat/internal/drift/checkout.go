package drift

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pveha/compat/internal/formats"
	"pveha/compat/scenarios"
	"pveha/internal/release"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
)

// test is a published test, with its result here.
type test struct {
	item
	difference string // difference from the output of the Perl stack, "" if there is none
}

// checkout is the content of a directory.
type checkout struct {
	version   string // "" if there is no changelog, because the directory is not a complete checkout
	changelog string // entries since [release.Equal]
	packaged  []string
	items     index
	tests     []test
}

// read reads a checkout, and runs its tests.
func read(dir string) (*checkout, error) {
	c := &checkout{items: index{}}
	for _, step := range []func(dir string) error{c.readPackage, c.readSources, c.readScenarios, c.readConfigs} {
		if err := step(dir); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", dir, err)
		}
	}
	return c, nil
}

// entry matches the first line of an entry of the changelog.
var entry = regexp.MustCompile(`(?m)^pve-ha-manager \(([^)]+)\)`)

// readPackage reads the version, the changelog, and the files that the package
// installs.
func (c *checkout) readPackage(dir string) error {
	raw, err := os.ReadFile(filepath.Join(dir, "debian", "changelog"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	text := string(raw)
	end := len(text)
	for i, at := range entry.FindAllStringSubmatchIndex(text, -1) {
		version := text[at[2]:at[3]]
		if i == 0 {
			c.version = version
		}
		if release.AtLeast(release.Equal, version) {
			end = at[0]
			break
		}
	}
	c.changelog = strings.TrimSpace(text[:end])
	if c.version == "" {
		return errors.New("debian/changelog is not that of pve-ha-manager")
	}
	raw, err = os.ReadFile(filepath.Join(dir, "debian", "pve-ha-manager.install"))
	c.packaged = strings.Fields(string(raw))
	return err
}

// readSources reads the source files of the packages. In the tests only programs count;
// their data is read elsewhere.
func (c *checkout) readSources(dir string) error {
	if c.version == "" {
		return nil
	}
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != "." && name != "debian" && name != "src" && !strings.Contains(name, "/"):
			return fs.SkipDir
		case !e.Type().IsRegular(), !strings.Contains(name, "/"), name == "debian/changelog":
			return nil
		case strings.HasPrefix(name, "src/test/") && path.Ext(name) != ".pl":
			return nil
		}
		raw, err := os.ReadFile(filepath.Join(dir, name))
		c.items[item{kindFile, name}] = digest(raw)
		return err
	})
}

// readScenarios runs every scenario.
func (c *checkout) readScenarios(dir string) error {
	cases, err := corpus.Walk(dir)
	if err != nil {
		return err
	}
	for i, difference := range scenarios.CheckAll(cases, simulator.Options{}) {
		t := test{item{kindScenario, cases[i].Name}, difference}
		c.tests = append(c.tests, t)
		c.items[t.item] = digestScenario(cases[i].Files)
	}
	return nil
}

func digestScenario(files map[string][]byte) string {
	var parts [][]byte
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name == "README" || strings.HasPrefix(name, "log") && name != scenarios.Expectation {
			continue // documentation, or output of an earlier run of the Perl stack
		}
		parts = append(parts, []byte(name), files[name])
	}
	return digest(parts...)
}

// published are the directories with configuration files and the results of the Perl stack
// for them.
var published = map[string]struct {
	kind  kind
	print func(name string, raw []byte) (string, error)
}{
	"rules_cfgs": {kindRules, formats.PublishedRules},
	"fence_cfgs": {kindFence, formats.PublishedFence},
}

func (c *checkout) readConfigs(dir string) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		subdir := path.Base(path.Dir(name))
		as, ok := published[subdir]
		if err != nil || !ok || path.Ext(name) != ".cfg" || e.IsDir() {
			return err
		}
		raw, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		want, err := os.ReadFile(filepath.Join(dir, name+".expect"))
		if err != nil {
			return err
		}
		t := test{item: item{as.kind, strings.TrimSuffix(path.Base(name), ".cfg")}}
		got, err := as.print(subdir+"/"+path.Base(name), raw)
		switch {
		case err != nil:
			t.difference = fmt.Sprintf("%s: %v\n", name, err)
		case !bytes.Equal(want, []byte(got)):
			t.difference = corpus.Diff(name+".expect", name, want, []byte(got))
		}
		c.tests = append(c.tests, t)
		c.items[t.item] = digest(raw, want)
		return nil
	})
}
