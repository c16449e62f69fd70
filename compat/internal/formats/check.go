package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"pveha/testbed/kit/corpus"
)

// vector is one recording.
type vector struct {
	id, kind, input string
	// expected is the result of the Perl stack for the input, by field.
	expected map[string]any
	// unordered names the fields whose order is random in the Perl stack.
	unordered []string
}

// outcome is our result for an input, with the fields of a vector.
type outcome map[string]any

// Check replays the vectors in the files and reports each one with a different result:
// its ID and what differs. If several vectors have the same ID, the last one is used,
// so that a newer recording replaces an older one. Check returns an error if a file
// cannot be read, has no vectors, or has one of an unknown kind.
func Check(paths []string, out io.Writer) (passed, failed int, err error) {
	vectors, err := loadAll(paths)
	if err != nil {
		return 0, 0, err
	}
	for _, v := range vectors {
		differences := v.replay()
		if len(differences) == 0 {
			passed++
			continue
		}
		failed++
		if err := report(out, v, differences); err != nil {
			return passed, failed, err
		}
	}
	return passed, failed, nil
}

func report(out io.Writer, v vector, differences []string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s: differs\n", v.id)
	for _, difference := range differences {
		fmt.Fprintf(&b, "    %s\n", difference)
	}
	_, err := out.Write(b.Bytes())
	return err
}

func loadAll(paths []string) ([]vector, error) {
	return corpus.Records(paths, func(line []byte) (vector, string, error) {
		v, err := parseVector(line)
		return v, v.id, err
	})
}

func parseVector(line []byte) (vector, error) {
	var head struct {
		ID        string   `json:"id"`
		Kind      string   `json:"kind"`
		Input     *string  `json:"input"`
		Bytes     []byte   `json:"input_base64"`
		Unordered []string `json:"unordered_in_perl"`
	}
	if err := json.Unmarshal(line, &head); err != nil {
		return vector{}, err
	}
	if head.Input == nil && head.Bytes != nil {
		input := string(head.Bytes)
		head.Input = &input
	}
	if head.ID == "" || head.Input == nil {
		return vector{}, errors.New("not a vector: it needs an id and an input")
	}
	if replayers[head.Kind] == nil {
		return vector{}, fmt.Errorf("vector %s is of the unknown kind %q", head.ID, head.Kind)
	}
	v := vector{id: head.ID, kind: head.Kind, input: *head.Input, unordered: head.Unordered}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	if err := decoder.Decode(&v.expected); err != nil {
		return vector{}, err
	}
	for _, key := range []string{"id", "kind", "input", "input_base64", "unordered_in_perl"} {
		delete(v.expected, key)
	}
	return v, nil
}

// replay returns the differences between the vector and our result.
func (v vector) replay() []string {
	actual := replayers[v.kind](v.input)
	var fields []string
	for field := range v.expected {
		fields = append(fields, field)
	}
	for field := range actual {
		// Errors are always in a vector; other fields may be missing.
		if _, ok := v.expected[field]; !ok && isFailure(field) {
			fields = append(fields, field)
		}
	}
	sort.Strings(fields)
	var differences []string
	for _, field := range fields {
		expected, got := v.expected[field], plain(actual[field])
		if v.kind == "datacenter" && field == "parsed" {
			expected = byValue(expected)
		}
		if slices.Contains(v.unordered, field) {
			expected, got = unorder(expected), unorder(got)
		}
		if field == "warnings" {
			expected, got = anyMissing(expected), anyMissing(got)
		}
		differences = compare(differences, field, expected, got)
	}
	return differences
}

func isFailure(field string) bool {
	return field == "error" || field == "write_error" || field == fieldLost
}
