package cmdline

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"pveha/internal/inert"
)

// Stdio connects a program with its caller.
type Stdio struct {
	Out, Err io.Writer
	// In has the answers to questions; nil: there are none.
	In io.Reader
	// Hidden shows a prompt and reads a line without echo. It is nil unless In is a terminal.
	Hidden func(ctx context.Context, prompt string) (string, error)
	// Getenv returns an environment variable; nil: no variable is set.
	Getenv func(name string) string
	// Terminal is the terminal that Out writes to, or nil.
	Terminal Terminal

	raw  io.Writer  // what Out writes to, after Inert
	rule inert.Rule // of Out
}

// perlKeeps are the control characters that the Perl command is recorded to print in its tables and
// their JSON: DEL and NEL. They begin no sequence.
const perlKeeps = "\x7f\u0085"

// Inert returns streams on which text from files and other programs cannot act on a terminal, also
// behind a pipe. end has to be called after their last use.
func (s Stdio) Inert(call Reading) (_ Stdio, end func()) {
	s.rule = inert.Rule{Latin1: s.Charset() == charsetLatin1}
	problems := inert.NewWriter(s.Err, s.rule)
	if s.Terminal == nil && call.New == "" && call.Command != nil && call.Command.Tabular {
		s.rule.Keep = perlKeeps
	}
	out := inert.NewWriter(s.Out, s.rule)
	s.raw, s.Out, s.Err = s.Out, out, problems
	return s, func() {
		out.Flush()
		problems.Flush()
	}
}

// Raw returns the standard output without escapes, for binary data and the program's own control
// sequences.
func (s Stdio) Raw() io.Writer {
	if s.raw == nil {
		return s.Out
	}
	return s.raw
}

// Escaped returns a text as Out would write it.
func (s Stdio) Escaped(text string) string { return s.rule.Text(text) }

// Terminal is an interactive terminal.
type Terminal interface {
	// Size returns columns and rows, or 0 if unknown.
	Size() (columns, rows int)
	// Keys returns the pressed keys until release is called. Until then keys are not
	// echoed and need no Enter.
	Keys() (keys <-chan byte, release func(), err error)
}

func (s Stdio) getenv(name string) string {
	if s.Getenv == nil {
		return ""
	}
	return s.Getenv(name)
}

// Confirm asks a question, and fails unless the answer is yes.
func (s Stdio) Confirm(ctx context.Context, question string) error {
	refused := errors.New("not confirmed: nothing was changed (scripts pass --yes)")
	if s.In == nil {
		return refused
	}
	fmt.Fprint(s.Err, question, " Type 'yes': ")
	answer, line := make(chan string, 1), ""
	go func() {
		typed, _ := bufio.NewReader(s.In).ReadString('\n') // the end of the input ends the line
		answer <- typed
	}()
	select {
	case line = <-answer:
	case <-ctx.Done():
	}
	if !strings.HasSuffix(line, "\n") {
		fmt.Fprintln(s.Err)
	}
	if !strings.EqualFold(strings.TrimSpace(line), "yes") {
		return refused
	}
	return nil
}
