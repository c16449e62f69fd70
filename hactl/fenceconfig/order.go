package fenceconfig

import (
	"slices"
	"strings"
)

// moveToFront makes a device the first to be tried. All its lines move, with the comment lines directly above them.
func (f *File) moveToFront(device string) error {
	parts, err := f.named(device)
	if err != nil || f.parts()[0].device == device {
		return err
	}
	var numbers []int
	for _, p := range parts {
		for _, number := range p.lineNumbers() {
			for n := f.startOfComment(number); n <= number; n++ {
				numbers = append(numbers, n)
			}
		}
	}
	slices.Sort(numbers)
	top := slices.MinFunc(f.parts(), func(a, b part) int { return a.Line("") - b.Line("") })
	at := f.startOfComment(top.Line("")) - 1

	hadMark := strings.HasPrefix(f.lines[0], byteOrderMark)
	f.lines[0] = strings.TrimPrefix(f.lines[0], byteOrderMark)
	for i, number := range numbers {
		text := strings.TrimRight(f.lines[number-1], "\r\n")
		f.lines = slices.Delete(f.lines, number-1, number).insert(at+i, text)
	}
	if hadMark {
		f.lines[0] = byteOrderMark + f.lines[0]
	}
	f.reread()
	return nil
}

// startOfComment returns the number of the first comment line in the block above a line, or that of the line itself.
func (f *File) startOfComment(number int) int {
	for number > 1 && strings.HasPrefix(strings.TrimLeft(f.lines[number-2], " \t"+byteOrderMark), "#") {
		number--
	}
	return number
}
