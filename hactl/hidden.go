package hactl

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/term"
)

// readHidden implements [Stdio.Hidden] for the terminal on standard input.
func readHidden(ctx context.Context, prompt string) (string, error) {
	in := int(os.Stdin.Fd())
	state, err := term.GetState(in)
	if err != nil {
		return "", fmt.Errorf("cannot read from the terminal: %w", err)
	}
	type reading struct {
		line []byte
		err  error
	}
	typed := make(chan reading, 1)
	go func() {
		line, err := term.ReadPassword(in)
		typed <- reading{line, err}
	}()
	fmt.Fprint(os.Stderr, prompt)
	defer fmt.Fprintln(os.Stderr)
	select {
	case r := <-typed:
		return string(r.line), r.err
	case <-ctx.Done():
		_ = term.Restore(in, state) // ReadPassword is still waiting, with the echo off
		return "", errors.New("interrupted: nothing was changed")
	}
}
