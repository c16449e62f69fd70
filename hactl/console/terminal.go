package console

import (
	"fmt"
	"os"

	"golang.org/x/term"
)

// terminal is the terminal that the command was started from.
type terminal struct{}

func (terminal) Size() (columns, rows int) {
	columns, rows, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0, 0
	}
	return columns, rows
}

func (terminal) Keys() (<-chan byte, func(), error) {
	in := int(os.Stdin.Fd())
	if !term.IsTerminal(in) {
		return nil, func() {}, nil
	}
	state, err := term.MakeRaw(in)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read single keys: %w", err)
	}
	keys := make(chan byte)
	go func() {
		for {
			var key [1]byte
			if n, err := os.Stdin.Read(key[:]); n == 0 || err != nil {
				return
			}
			keys <- key[0]
		}
	}()
	return keys, func() { _ = term.Restore(in, state) }, nil
}
