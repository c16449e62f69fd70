package drift

import (
	"bytes"
	"crypto/sha256"
	_ "embed" // known.txt
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// kind is the kind of an item.
type kind string

const (
	kindFile     kind = "file"     // of the sources
	kindScenario kind = "scenario" // a directory of the simulator, with a log
	kindRules    kind = "rules"    // a rules.cfg, with the resulting rules
	kindFence    kind = "fence"    // a fence.cfg, with the resulting commands
)

// item is a file or a test of the Perl stack. Tests are identified by name only, so that
// they are found in any directory.
type item struct {
	kind kind
	name string
}

func (i item) String() string { return string(i.kind) + " " + i.name }

// index maps items to digests of their content.
type index map[item]string

// digest returns a digest of some files. It has enough bits to notice a change.
func digest(parts ...[]byte) string {
	var all bytes.Buffer
	for _, part := range parts {
		fmt.Fprintf(&all, "%d\n%s", len(part), part)
	}
	sum := sha256.Sum256(all.Bytes())
	return hex.EncodeToString(sum[:8])
}

//go:embed known.txt
var knownText string

// known returns the items of the release that this project is equal to.
func known() index {
	all := index{}
	for line := range strings.Lines(knownText) {
		if f := strings.Fields(line); len(f) == 3 {
			all[item{kind(f[1]), f[2]}] = f[0]
		}
	}
	return all
}

func (all index) write(out io.Writer) error {
	byName := func(a, b item) int { return strings.Compare(a.String(), b.String()) }
	for _, i := range slices.SortedFunc(maps.Keys(all), byName) {
		if _, err := fmt.Fprintln(out, all[i], i); err != nil {
			return err
		}
	}
	return nil
}
