package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"pveha/hactl/cmdline"
)

// Answer is the output of a call that has asked for another format than text.
type Answer struct {
	Format   cmdline.Format
	out      io.Writer
	printed  bool
	warnings []string
}

// Print prints an answer for programs, in the format of the call.
func (a *Answer) Print(answer any) error { return a.printAs(a.Format, answer) }

// PrintNext is Print for one of many answers.
func (a *Answer) PrintNext(answer any) error { return a.printAs(a.Format.InStream(), answer) }

func (a *Answer) printAs(format cmdline.Format, answer any) error {
	data, err := format.Encode(answer)
	if err == nil {
		a.printed = true
		_, err = a.out.Write(data)
	}
	return err
}

// Print prints an answer in the format of the call. text is its form for display.
func (q *Query) Print(answer any, text string) error {
	if q.Answer.Format != cmdline.Text {
		return q.Answer.Print(answer)
	}
	fmt.Fprint(q.Stdio.Out, text)
	return nil
}

// PrintRows is [cmdline.Stdio.PrintRows] for the answer of a call.
func (q *Query) PrintRows(columns []string, rows []cmdline.Row, p cmdline.Params) error {
	stdio := q.Stdio
	stdio.Out, q.Answer.printed = q.Answer.out, true
	return stdio.PrintRows(columns, rows, p)
}

// Outcome is the machine-readable result of a modifying command that has no result type of its own.
type Outcome struct {
	Done     bool     `json:"done"`               // the exit status is 0
	Messages []string `json:"messages"`           // the lines that it prints for display
	Warnings []string `json:"warnings,omitempty"` // the parts of the change that have no effect
}

// AddWarning adds a warning to the [Outcome] of the call. It prints nothing.
func (a *Answer) AddWarning(text string) { a.warnings = append(a.warnings, text) }

// Narrated runs a command that prints progress messages. With a machine-readable output format, the
// messages go to standard error and the result is an [Outcome], unless the command fails or prints its own
// result.
func (q *Query) Narrated(run func() error) error {
	if q.Answer.Format == cmdline.Text {
		return run()
	}
	var reported bytes.Buffer
	q.Stdio.Out = io.MultiWriter(q.Stdio.Err, &reported)
	err := run()
	if exit, ended := errors.AsType[ExitError](err); !q.Answer.printed && (err == nil || ended && exit != ExitFailed) {
		lines := strings.FieldsFunc(reported.String(), func(r rune) bool { return r == '\n' })
		if failed := q.Answer.Print(Outcome{Done: err == nil, Messages: lines, Warnings: q.Answer.warnings}); err == nil {
			err = failed
		}
	}
	return err
}
