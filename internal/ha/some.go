package ha

import (
	"fmt"
	"strings"
)

// Some formats a list of services or nodes. If there are more than most, the rest appear as "and N
// more".
func Some[S ~string](all []S, most int) string {
	var names []string
	for _, name := range all[:min(len(all), most)] {
		names = append(names, string(name))
	}
	if len(all) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(all)-most)
	}
	return strings.Join(names, ", ")
}
