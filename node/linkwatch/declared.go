package linkwatch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// InterfacesFile is the network configuration that is in effect. Pending changes are in another file.
const InterfacesFile = "/etc/network/interfaces"

// declaredPorts has the ports that the network configuration gives to each bridge.
type declaredPorts map[string][]string

// readDeclaredPorts reads a file in the format of interfaces(5), and the files that it includes. What cannot be read
// declares nothing.
func readDeclaredPorts(path string) declaredPorts {
	declared := declaredPorts{}
	declared.read(path, map[string]bool{})
	return declared
}

func (d declaredPorts) read(path string, seen map[string]bool) {
	if seen[path] {
		return
	}
	seen[path] = true
	raw, err := os.ReadFile(path)
	if err != nil {
		return
	}
	stanza := ""
	for line := range strings.Lines(strings.ReplaceAll(string(raw), "\\\n", " ")) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		switch words[0] {
		case "iface":
			stanza = words[1]
		case "bridge-ports", "bridge_ports":
			d[stanza] = append(d[stanza], namedPorts(words[1:])...)
		case "source":
			d.include(path, words[1], seen)
		case "source-directory":
			d.include(path, filepath.Join(words[1], "*"), seen)
		}
	}
}

func (d declaredPorts) include(from, pattern string, seen map[string]bool) {
	if !filepath.IsAbs(pattern) {
		pattern = filepath.Join(filepath.Dir(from), pattern)
	}
	paths, _ := filepath.Glob(pattern) // a malformed pattern includes nothing
	for _, path := range paths {
		d.read(path, seen)
	}
}

// namedPorts returns the devices of the node in a list of ports. It ignores a list with patterns, which may match
// nothing.
func namedPorts(words []string) []string {
	isKeyword := func(word string) bool { return slices.Contains([]string{"none", "all", "regex", "glob"}, word) }
	if slices.ContainsFunc(words, isKeyword) {
		return nil
	}
	return slices.DeleteFunc(words, guestDevice.MatchString)
}
