package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"pveha/internal/platform"
)

// Encode returns the content of the file.
func (r *Record) Encode() []byte {
	data, _ := json.MarshalIndent(r, "", " ") // none of its types can fail
	return append(data, '\n')
}

// Clone returns a copy that shares nothing with the record.
func (r *Record) Clone() *Record {
	data, _ := json.Marshal(r)
	clone := &Record{}
	_ = json.Unmarshal(data, clone) // it has just been encoded
	return clone
}

// ErrNewer means that a later release has written the record.
var ErrNewer = errors.New("needs a newer release of pve-ha-go")

// Parse reads a record. The error names the file.
func Parse(file string, data []byte) (*Record, error) {
	data = bytes.TrimPrefix(data, []byte("\uFEFF"))
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return nil, damaged(file, data, err)
	}
	if head.Version > latestVersion {
		return nil, fmt.Errorf("cannot read %s: it has format %d, which %w", file, head.Version, ErrNewer)
	}
	r := &Record{}
	if err := json.Unmarshal(data, r); err != nil {
		return nil, damaged(file, data, err)
	}
	if err := r.validate(); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", file, err)
	}
	return r, nil
}

func damaged(file string, data []byte, err error) error {
	offset := int64(len(data))
	if syntax, is := errors.AsType[*json.SyntaxError](err); is {
		offset = syntax.Offset
	}
	if mismatch, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		offset = mismatch.Offset
	}
	line := 1 + bytes.Count(data[:min(offset, int64(len(data)))], []byte("\n"))
	return fmt.Errorf("cannot read %s line %d: %w", file, line, err)
}

var (
	nodePattern  = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`)
	guestPattern = regexp.MustCompile(`^(vm|ct):[0-9]+$`)
)

// validate checks the values that choose what the driver does, or that become arguments of other programs.
func (r *Record) validate() error {
	switch {
	case r.Version < firstVersion:
		return errors.New("it has no version")
	case r.Kind != Drain && r.Kind != Reboot:
		return fmt.Errorf("%q is no kind of run", r.Kind)
	case !slices.Contains([]State{Requested, Running, Drained, Halted, Done, Canceled, Forgotten}, r.State):
		return fmt.Errorf("%q is no state of a run", r.State)
	case !slices.Contains([]Phase{Checking, Draining, Verifying, Upgrading, Rebooting, Returning}, r.Turn.Phase):
		return fmt.Errorf("%q is no phase", r.Turn.Phase)
	case r.Turn.Phase == Rebooting && r.Turn.Boot == "":
		return errors.New("it has a reboot without a boot ID")
	}
	nodes := slices.Concat([]string{r.Driver.Node, r.Turn.Node}, r.Left)
	for _, g := range r.Turn.Guests {
		if !guestPattern.MatchString(string(g.SID)) {
			return platform.Errorf("%q is no {guest}", g.SID)
		}
		if g.Target != "" {
			nodes = append(nodes, g.Target)
		}
	}
	for _, updated := range r.Updated {
		nodes = append(nodes, updated.Node)
	}
	for _, task := range r.Turn.Tasks {
		nodes = append(nodes, task.Destination())
	}
	for _, node := range nodes {
		if !nodePattern.MatchString(node) {
			return fmt.Errorf("%q is not a valid node name", node)
		}
	}
	return nil
}
