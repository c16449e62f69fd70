package cfgparse_test

import (
	"fmt"

	"pveha/cfgparse"
)

// A tree has the structure of a file, and returns its text unchanged.
func ExampleParse() {
	const text = "# the shop\nvm: 100\n\tstate started\n\nct: 200\n"
	tree := cfgparse.Parse([]byte(text))
	for _, section := range tree.Sections {
		fmt.Printf("%s %s: lines %d to %d\n", section.Type, section.ID, section.Header, section.Last)
	}
	fmt.Println("unchanged:", tree.String() == text)
	// Output:
	// vm 100: lines 2 to 3
	// ct 200: lines 5 to 5
	// unchanged: true
}

func ExampleSplitList() {
	fmt.Printf("%q\n", cfgparse.SplitList("node1,node2; node3"))
	// Output: ["node1" "node2" "node3"]
}
