package cli

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
)

// exceptionFile lists the cases in which the Perl command does something by accident, or
// has changed since the recording, one JSON object per line.
//
//go:embed exceptions.jsonl
var exceptionFile []byte

// exception is one intended difference.
type exception struct {
	ID     string `json:"id"`
	Field  field  `json:"field"`
	Reason string `json:"reason"`
	Change string `json:"change"` // in place of a reason: a key of changes
}

// exceptions are the exceptions by recording.
type exceptions map[string][]exception

func loadExceptions() (exceptions, error) { return parseExceptions(exceptionFile) }

func parseExceptions(data []byte) (exceptions, error) {
	list := exceptions{}
	for number, line := range bytes.Split(data, []byte("\n")) {
		if len(line) == 0 {
			continue
		}
		var e exception
		err := json.Unmarshal(line, &e)
		if err == nil && (e.ID == "" || e.Reason == "" && e.Change == "") {
			err = errors.New("an exception needs an id and a reason")
		}
		if e.Change != "" && changes[e.Change] == nil {
			err = fmt.Errorf("no change is named %q", e.Change)
		}
		for _, other := range list[e.ID] {
			if other.Field == e.Field {
				err = errors.New("an exception is listed twice")
			}
		}
		if err != nil {
			return nil, fmt.Errorf("exceptions.jsonl:%d: %w", number+1, err)
		}
		list[e.ID] = append(list[e.ID], e)
	}
	return list, nil
}

// judge returns the differences that are not exceptions, and one more for each
// exception that was not needed.
func (list exceptions) judge(id string, differences []difference) []difference {
	needed := map[field]bool{}
	var wrong []difference
	for _, d := range differences {
		needed[d.field] = true
		if !list.has(id, d.field) && !d.leftover {
			wrong = append(wrong, d)
		}
	}
	for _, e := range list[id] {
		if !needed[e.Field] {
			wrong = append(wrong, difference{field: e.Field, text: fmt.Sprintf("%s: does not differ, but is listed as an exception", e.Field)})
		}
	}
	return wrong
}

// unexplained returns what still differs in a field without the change that is listed for it.
func (list exceptions) unexplained(r *recording, o outcome) (wrong []difference) {
	for _, e := range list[r.ID] {
		if e.Change == "" {
			continue
		}
		for _, d := range compare(r, changes[e.Change](r, o)) {
			if d.field == e.Field {
				d.text = fmt.Sprintf("apart from %q, %s", e.Change, d.text)
				wrong = append(wrong, d)
			}
		}
	}
	return wrong
}

func (list exceptions) has(id string, f field) bool {
	for _, e := range list[id] {
		if e.Field == f {
			return true
		}
	}
	return false
}
