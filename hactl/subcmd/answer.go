package subcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"pveha/hactl/cmdline"
)

// forPrograms is the answer of a call that has asked for another format than text.
type forPrograms struct {
	format  cmdline.Format
	out     io.Writer
	printed bool
}

// PrintJSON prints an answer for programs, in the format of the call.
func (q *Query) PrintJSON(answer any) error { return q.printAs(q.answer.format, answer) }

// PrintNext is PrintJSON for one of many answers.
func (q *Query) PrintNext(answer any) error { return q.printAs(q.answer.format.InStream(), answer) }

func (q *Query) printAs(format cmdline.Format, answer any) error {
	data, err := format.Encode(answer)
	if err == nil {
		q.answer.printed = true
		_, err = q.answer.out.Write(data)
	}
	return err
}

// Print prints an answer in the format of the call. text is its form for people.
func (q *Query) Print(answer any, text string) error {
	if q.answer.format != cmdline.Text {
		return q.PrintJSON(answer)
	}
	fmt.Fprint(q.Stdio.Out, text)
	return nil
}

// PrintRows is [cmdline.Stdio.PrintRows] for the answer of a call.
func (q *Query) PrintRows(columns []string, rows []cmdline.Row, p cmdline.Params) error {
	stdio := q.Stdio
	stdio.Out, q.answer.printed = q.answer.out, true
	return stdio.PrintRows(columns, rows, p)
}

// Outcome is the answer for programs of a command that changes something, and has no other.
type Outcome struct {
	Done     bool     `json:"done"`     // the exit status is 0
	Messages []string `json:"messages"` // the lines that it prints for people
}

// SetFormat sets the format of the answers.
func (q *Query) SetFormat(format cmdline.Format) { q.answer.format = format }

// Narrated runs a command that tells people what it does. For a program these lines go to the standard error as
// they come, and the answer is an [Outcome], unless the command has printed another or has failed.
func (q *Query) Narrated(run func() error) error {
	if q.answer.format == cmdline.Text {
		return run()
	}
	var told bytes.Buffer
	q.Stdio.Out = io.MultiWriter(q.Stdio.Err, &told)
	err := run()
	if exit, ended := errors.AsType[ExitError](err); !q.answer.printed && (err == nil || ended && exit != ExitFailed) {
		lines := strings.FieldsFunc(told.String(), func(r rune) bool { return r == '\n' })
		if failed := q.PrintJSON(Outcome{err == nil, lines}); err == nil {
			err = failed
		}
	}
	return err
}
