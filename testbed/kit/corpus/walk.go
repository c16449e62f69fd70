package corpus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Walk loads all scenarios in the given places, sorted by path, each of them once. A
// place is a scenario, or a folder with scenarios at any depth. Scenarios with the same
// name as one in an earlier place are left out, so new recordings replace old ones. A
// place without scenarios is an error; otherwise a test could pass because its
// recordings have moved.
func Walk(paths ...string) ([]Case, error) {
	if len(paths) == 0 {
		return nil, errors.New("no place to look for scenarios given")
	}
	var found []string
	for _, path := range paths {
		in, err := find(path)
		if err != nil {
			return nil, fmt.Errorf("cannot look for scenarios: %w", err)
		}
		if len(in) == 0 {
			return nil, fmt.Errorf("no scenario in %s: neither a folder with a file %s nor a %s archive",
				path, Marker, archiveSuffix)
		}
		replaced := make(map[string]bool, len(in))
		for _, scenario := range in {
			replaced[nameOf(scenario)] = true
		}
		found = slices.DeleteFunc(found, func(scenario string) bool { return replaced[nameOf(scenario)] })
		found = append(found, in...)
	}
	slices.Sort(found)
	found = slices.Compact(found)

	cases := make([]Case, 0, len(found))
	for _, path := range found {
		c, err := Load(path)
		if err != nil {
			return nil, err
		}
		cases = append(cases, c)
	}
	return cases, nil
}

// find lists the scenarios at and below root. If root is a file, it is assumed to be a
// scenario; loading it shows whether it is.
func find(root string) ([]string, error) {
	root = filepath.Clean(root)
	info, err := os.Stat(root)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{root}, nil
	}
	var found []string
	// DirFS follows a root that is a symbolic link.
	err = fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", root, err)
		case entry.IsDir():
		case entry.Name() == Marker:
			found = append(found, filepath.Join(root, filepath.Dir(path)))
		case isArchive(path):
			found = append(found, filepath.Join(root, path))
		}
		return nil
	})
	return found, err
}
