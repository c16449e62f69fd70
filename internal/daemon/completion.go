package daemon

import (
	"fmt"
	"strings"
)

// complete answers the completion files of pve-ha-manager, for bash and for zsh. They pass the name of the program, the
// word to complete and the word before it.
func (c *command) complete(args []string) int {
	if len(args) < 3 {
		return exitOK
	}
	program, word, previous := args[0], args[1], args[2]
	var proposals []string
	switch {
	case previous == program, c.resolve(previous) == "help":
		for _, v := range verbs {
			if !v.hidden {
				proposals = append(proposals, v.name)
			}
		}
	case previous == "--"+debugOption:
		proposals = []string{"0", "1"}
	case c.resolve(previous) == "start":
		proposals = []string{"--" + debugOption}
	}
	for _, proposal := range proposals {
		if strings.HasPrefix(proposal, word) {
			fmt.Fprintln(c.Stdout, proposal)
		}
	}
	return exitOK
}
