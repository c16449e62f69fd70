package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"pveha/testbed/kit/corpus"
)

// recording is one call of the Perl command.
type recording struct {
	ID     string             `json:"id"`
	Argv   []string           `json:"argv"`
	Env    map[string]string  `json:"env"`
	Node   string             `json:"node"`
	Now    int64              `json:"now"`
	Needs  string             `json:"needs"` // "files" or "live"
	Setup  string             `json:"setup"`
	Before map[string]*string `json:"before"` // nil: no such file
	LRM    map[string]*string `json:"lrm_status"`
	After  map[string]*string `json:"files"`
	Stdout string             `json:"stdout"`
	Stderr string             `json:"stderr"`
	Exit   int                `json:"exit"`
}

func load(paths ...string) ([]recording, error) {
	return corpus.Records(paths, func(line []byte) (recording, string, error) {
		r, err := parseRecording(line)
		return r, r.ID, err
	})
}

// stubbed is the start of the setup text of recordings that were made with UTF-8 but do
// not say so.
const stubbed = "post-5.2.0: stubbed cluster"

// What a recording needs.
const (
	needsFiles = "files"
	needsLive  = "live"
)

func parseRecording(line []byte) (recording, error) {
	var r recording
	if err := json.Unmarshal(line, &r); err != nil {
		return recording{}, err
	}
	if r.ID == "" || r.Node == "" || r.After == nil {
		return recording{}, errors.New("not a recording: it needs an id, a node and the files after the call")
	}
	if r.Env == nil && strings.HasPrefix(r.Setup, stubbed) {
		r.Env = map[string]string{"LC_ALL": "C.UTF-8"}
	}
	if r.Needs != needsFiles && r.Needs != needsLive {
		return recording{}, fmt.Errorf("recording %s needs %q, which is neither %q nor %q", r.ID, r.Needs, needsFiles, needsLive)
	}
	return r, nil
}
