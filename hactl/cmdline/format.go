package cmdline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"pveha/internal/perljson"
)

// Format is the form in which a command prints its answer.
type Format string

// The formats.
const (
	Text       Format = "text"
	JSON       Format = "json" // in one line
	PrettyJSON Format = "json-pretty"
	YAML       Format = "yaml"
)

// The options that choose a format. After [Command.Parse] the first is on for every format but text.
const (
	jsonOption   = "json"
	formatOption = "output-format"
)

var formats = []string{string(Text), string(JSON), string(PrettyJSON), string(YAML)}

// WithFormats returns the command with the options that choose a format. needs is as in [Option].
func (c Command) WithFormats(needs string) Command { return c.WithFormatsAfter(needs, "") }

// WithFormatsAfter is [Command.WithFormats] for a command that has output with either of two options.
func (c Command) WithFormatsAfter(needs, orNeeds string) Command {
	with := ""
	if needs != "" {
		with = " It needs " + eitherOption(needs, orNeeds) + "."
	}
	c.Options = append(slices.Clone(c.Options),
		Option{Name: jsonOption, Kind: Boolean, New: !c.New, Needs: needs, OrNeeds: orNeeds, Help: "Print JSON, for programs: the same as --output-format json-pretty." + with})
	if !c.Tabular {
		c.Options = append(c.Options,
			Option{Name: formatOption, Kind: String, New: true, Needs: needs, OrNeeds: orNeeds, Enum: formats, Default: string(Text), Help: "Output format." + with})
	}
	return c
}

func eitherOption(one, other string) string {
	if other == "" {
		return "--" + one
	}
	return "--" + one + " or --" + other
}

// Format returns the format that a call asks for.
func (p Params) Format() Format {
	if p.Has(formatOption) {
		return Format(p.Get(formatOption))
	}
	return Text
}

// OnlyFormat returns a call that has nothing but the format of this one.
func (p Params) OnlyFormat() Params {
	return Params{values: map[string]string{formatOption: string(p.Format())}}
}

// settleFormat makes the two options agree.
func (c *Command) settleFormat(p Params) error {
	switch format := p.Format(); {
	case c.New && !slices.Contains(formats, string(format)):
		return &UsageError{Text: failedVerification, Problems: map[string]string{formatOption: c.Option(formatOption).verify(string(format))}}
	case p.Flag(jsonOption) && !p.Has(formatOption):
		p.values[formatOption] = string(PrettyJSON)
	case p.Flag(jsonOption) && format != JSON && format != PrettyJSON:
		return Misuse("--json does not go with --output-format " + string(format))
	case format != Text:
		p.values[jsonOption] = "1"
	}
	return nil
}

// InStream returns the format for one of many answers, of which JSON has one on each line.
func (f Format) InStream() Format {
	if f == YAML {
		return f
	}
	return JSON
}

// Encode returns an answer for programs, with a line feed at its end. It is indented JSON unless the format
// is another one for programs. No list or map in it is null, and an object begins with "version", which is 1
// unless it has its own.
func (f Format) Encode(answer any) ([]byte, error) {
	filled := reflect.ValueOf(&answer).Elem()
	fill(filled)
	data, err := json.Marshal(answer)
	if err != nil {
		return nil, fmt.Errorf("cannot print JSON: %w", err)
	}
	if bytes.HasPrefix(data, []byte(`{"`)) && !bytes.HasPrefix(data, []byte(`{"version":`)) {
		data = append([]byte(`{"version":1,`), data[1:]...)
	}
	switch f {
	case JSON:
		return append(data, '\n'), nil
	case YAML:
		value, err := perljson.Parse(data)
		return []byte(yamlText(unambiguous(value))), err
	case Text, PrettyJSON:
	}
	var out bytes.Buffer
	err = json.Indent(&out, data, "", "  ")
	return append(out.Bytes(), '\n'), err
}

// fill replaces a value with a copy in which lists and maps are empty rather than nil. What it points to
// stays as it is.
func fill(v reflect.Value) {
	filled := func(part reflect.Value) reflect.Value {
		own := reflect.New(part.Type()).Elem()
		own.Set(part)
		fill(own)
		return own
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		for field, value := range v.Fields() {
			if (field.IsExported() || field.Anonymous) && (!value.IsZero() || !strings.Contains(field.Tag.Get("json"), ",omit")) {
				fill(value)
			}
		}
	case !v.CanSet():
	case kind == reflect.Pointer && !v.IsNil():
		v.Set(filled(v.Elem()).Addr())
	case kind == reflect.Interface && !v.IsNil():
		v.Set(filled(v.Elem()))
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8: // bytes are no list
		list := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(list, v)
		for i := range list.Len() {
			fill(list.Index(i))
		}
		v.Set(list)
	case kind == reflect.Map:
		m := reflect.MakeMapWithSize(v.Type(), v.Len())
		for key, value := range v.Seq2() {
			m.SetMapIndex(key, filled(value))
		}
		v.Set(m)
	}
}
