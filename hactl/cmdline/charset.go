package cmdline

import (
	"strings"
	"unicode/utf8"
)

// Charset is the character set of the arguments and the output.
type Charset string

const (
	charsetUTF8   Charset = "UTF-8"
	charsetLatin1 Charset = "ISO-8859-1"
	charsetASCII  Charset = "ANSI_X3.4-1968"
)

// Charset returns the character set of the locale. A locale without one uses that of
// the C locale.
func (s Stdio) Charset() Charset {
	name := ""
	for _, variable := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		name = s.getenv(variable)
		if name != "" {
			break
		}
	}
	_, codeset, _ := strings.Cut(name, ".")
	codeset, _, _ = strings.Cut(codeset, "@")
	switch strings.ToUpper(strings.ReplaceAll(codeset, "-", "")) {
	case "UTF8":
		return charsetUTF8
	case "ISO88591":
		return charsetLatin1
	}
	return charsetASCII
}

// decode converts an argument to UTF-8. Invalid bytes become U+FFFD.
func (c Charset) decode(text string) string {
	switch c {
	case charsetUTF8:
		return strings.ToValidUTF8(text, string(utf8.RuneError))
	case charsetLatin1:
		return latin1(text)
	case charsetASCII:
	}
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] < utf8.RuneSelf {
			b.WriteByte(text[i])
		} else {
			b.WriteRune(utf8.RuneError)
		}
	}
	return b.String()
}

// latin1 converts each byte to the character with that number.
func latin1(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		b.WriteRune(rune(text[i]))
	}
	return b.String()
}

// encode is the reverse of decode. Characters that cannot be represented become '?'.
func (c Charset) encode(text string) string {
	limit := rune(utf8.RuneSelf)
	switch c {
	case charsetUTF8:
		return text
	case charsetLatin1:
		limit = 0x100
	case charsetASCII:
	}
	out := make([]byte, 0, len(text))
	for _, r := range text {
		if r < limit {
			out = append(out, byte(r))
		} else {
			out = append(out, '?')
		}
	}
	return string(out)
}
