package cmdline

import "io"

// Stdio connects a program with its caller.
type Stdio struct {
	Out, Err io.Writer
	// In has the answers to questions; nil: there are none.
	In io.Reader
	// Getenv returns an environment variable; nil: no variable is set.
	Getenv func(name string) string
	// Terminal is the terminal that Out writes to, or nil.
	Terminal Terminal
}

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
