package fenceconfig

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/store"
)

// hasKey reports whether a line of datacenter.cfg or fence-options.cfg sets a key, even to an invalid value.
func hasKey(line, key string) bool {
	return strings.HasPrefix(strings.TrimLeft(line, " \t\v\f"), key+":")
}

// allowsComment reports whether a comment may end the line of the option. Proxmox VE would take it for a part of the
// value.
func (o *Option) allowsComment() bool {
	file, _ := o.Place()
	return file == store.FenceOptionsFile
}

// isSetIn reports whether the line that counts for the option has a valid value.
func (o *Option) isSetIn(raw []byte) bool {
	file, key := o.Place()
	for _, line := range slices.Backward(splitLines(raw)) {
		if !hasKey(line, key) {
			continue
		}
		if o.allowsComment() {
			line, _, _ = strings.Cut(line, "#")
		}
		values, _ := cfgparse.ReadKeyValues(cfgparse.PropertyString{*o.Property()}, file, []byte(line))
		return values[key] != ""
	}
	return false
}

// Write returns the option's file with a new value, which must be valid. With "" it removes the option.
func (o *Option) Write(raw []byte, value string) ([]byte, error) {
	file, key := o.Place()
	if err := checkEncoding(raw); err != nil {
		return nil, fmt.Errorf("%s cannot be changed: %w", file, err)
	}
	text := splitLines(raw)
	for i, line := range slices.Backward(slices.Clone(text)) {
		switch {
		case !hasKey(line, key):
		case value == "":
			text = text.remove(i, strings.IndexByte(line, '#'))
		default: // the last line counts
			return o.rewrite(text, i, value).bytes(), nil
		}
	}
	if value != "" {
		text = text.insert(len(text), key+": "+value)
	}
	return text.bytes(), nil
}

// rewrite replaces the value in a line.
func (o *Option) rewrite(text lines, index int, value string) lines {
	line := text[index]
	comment := strings.IndexByte(line, '#')
	key, _, _ := strings.Cut(line, ":")
	if comment >= 0 && !o.allowsComment() {
		return text.remove(index, comment).insert(index+1, key+": "+value)
	}
	setting, _, _ := strings.Cut(line, "#")
	end := len(strings.TrimRight(setting, " \t\r\n"))
	text[index] = key + ": " + value + line[end:]
	return text
}
