package fenceconfig

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

const byteOrderMark = "\ufeff"

// lines is a text file. Each line has its own line end, which only the last one may lack.
type lines []string

func splitLines(raw []byte) lines { return slices.Collect(strings.Lines(string(raw))) }

func (l lines) bytes() []byte { return []byte(strings.Join(l, "")) }

// lineEnd returns the line end for new lines, which is that of the first line.
func (l lines) lineEnd() string {
	if len(l) > 0 && strings.HasSuffix(l[0], "\r\n") {
		return "\r\n"
	}
	return "\n"
}

// insert adds a line before the one with the given index.
func (l lines) insert(index int, text string) lines {
	end := l.lineEnd()
	if index > 0 && !strings.HasSuffix(l[index-1], "\n") {
		l[index-1] = strings.TrimSuffix(l[index-1], "\r") + end
	}
	return slices.Insert(l, index, text+end)
}

// remove deletes a line. Its comment, which begins at the given offset or is absent if that is negative, stays.
func (l lines) remove(index, comment int) lines {
	kept := ""
	if strings.HasPrefix(l[index], byteOrderMark) {
		kept = byteOrderMark
	}
	if comment >= 0 {
		l[index] = kept + l[index][comment:]
		return l
	}
	l = slices.Delete(l, index, index+1)
	if index < len(l) {
		l[index] = kept + l[index]
	}
	return l
}

// checkEncoding refuses a file whose lines cannot be told apart, because a change could then destroy other settings.
func checkEncoding(raw []byte) error {
	withoutLineEnds := bytes.ReplaceAll(bytes.TrimSuffix(raw, []byte("\r")), []byte("\r\n"), nil)
	switch {
	case bytes.IndexByte(raw, 0) >= 0:
		return errors.New("it has null bytes: save it as UTF-8, not as UTF-16")
	case bytes.IndexByte(withoutLineEnds, '\r') >= 0:
		return errors.New("it has a carriage return without a line feed: save it with the line ends of Unix or Windows")
	}
	return nil
}
