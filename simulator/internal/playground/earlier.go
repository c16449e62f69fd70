package playground

import (
	"fmt"

	"pveha/internal/version"
)

// A session directory stores commands but not their results, so the release that opens it makes its
// own decisions. If another release wrote the directory, the replay can diverge. For example, a
// node that was down may now be up, which makes a round take a second longer or makes a command
// impossible.

// maxLeftOut is the maximum number of skipped commands that the page lists.
const maxLeftOut = 5

// replayOfAnother is like replay, for actions saved by another release. release is "" if the
// version was not saved. Each command runs as close to its original time as possible, or is
// skipped. The returned notes tell the user about this.
func (p *play) replayOfAnother(release string, actions []Action, rounds int) (notes []string, err error) {
	by := "an earlier release"
	if release != "" {
		by = "release " + release
	}
	notes = []string{fmt.Sprintf(
		"This session was begun with %s. It was played again with the decisions of %s, so it may differ from what you saw then.", by, version.Number)}
	leftOut := 0
	for _, a := range actions {
		commands, err := parseCommands(a.Commands)
		if err != nil {
			return nil, fmt.Errorf("commands at %d after %d rounds: %w", a.At, a.Rounds, err)
		}
		if err := p.forwardUnlessHalted(a.Rounds); err != nil {
			return nil, err
		}
		for i := range commands {
			if done, err := p.execute(a.At, commands[i:i+1]); done == 0 {
				leftOut++
				if leftOut <= maxLeftOut {
					notes = append(notes, fmt.Sprintf("Left out at %d s: %v.", a.At, err))
				}
			}
		}
		p.history.add(p.frame())
	}
	if leftOut > maxLeftOut {
		notes = append(notes, fmt.Sprintf("%d more commands were left out.", leftOut-maxLeftOut))
	}
	return notes, p.forwardUnlessHalted(rounds)
}

// forwardUnlessHalted is forward, but accepts a simulation that ends before that round.
func (p *play) forwardUnlessHalted(rounds int) error {
	if err := p.forward(rounds); err != nil && p.halted == "" && p.cluster.Now() < p.limit {
		return err
	}
	return nil
}
