package fencecheck

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// The times of the checks, in seconds.
const (
	// interval is the time between two checks of a connection from one node.
	interval = 3600
	// pause is how long an address is left alone after [MaxFailures], unless the administrator tests it.
	pause = 24 * 3600
	// A result expires when its node should have replaced it twice. That node may run another stack by now.
	successLifetime = 3 * interval
	failureLifetime = 2*pause + interval
)

// Result is the last reply that one node has had to a query about a running node.
type Result struct {
	Reply
	Time ha.Epoch `json:"time"`
	// FailedBefore is the time of the result before this one, if both may have been wrong logins.
	FailedBefore ha.Epoch `json:"failed_before,omitempty"`
}

// fault returns what was wrong with a reply about a running node, or "".
func (r Reply) fault() string {
	if r.Off {
		return "it reports the running node as off"
	}
	return r.Error
}

// age is also large for a result from the far future, which a wrong clock has left.
func (r Result) age(now ha.Epoch) ha.Seconds { return max(now.Sub(r.Time), r.Time.Sub(now)) }

func (r Result) hasExpired(now ha.Epoch) bool {
	if r.fault() != "" {
		return r.age(now) > failureLifetime
	}
	return r.age(now) > successLifetime
}

// results is the content of a [store.FenceChecksFile], by the fingerprint of the query. So a result applies only as
// long as the settings stay the same.
type results map[string]Result

// readResults returns the results of a node that have not expired. A damaged file has none, and the next check replaces it.
func readResults(ctx context.Context, files Reader, from string, now ha.Epoch) (results, error) {
	raw, err := files.Read(ctx, store.FenceChecksFile(from))
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return nil, err
	}
	var stored results
	if isIntact := json.Unmarshal(raw, &stored) == nil; !isIntact || stored == nil {
		stored = results{}
	}
	maps.DeleteFunc(stored, func(_ string, r Result) bool { return r.hasExpired(now) })
	return stored, nil
}

// Answered is a query about a running node, with its reply.
type Answered struct {
	Query
	Reply
}

// Record stores the replies that a node has had.
func Record(ctx context.Context, files Files, from string, now ha.Epoch, answers ...Answered) error {
	stored, err := readResults(ctx, files, from, now)
	if err != nil {
		return err
	}
	for _, a := range answers {
		result := Result{Reply: a.Reply, Time: now}
		if last := stored[a.fingerprint()]; last.MayBeWrongLogin() && a.MayBeWrongLogin() {
			result.FailedBefore = last.Time
		}
		stored[a.fingerprint()] = result
	}
	raw, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return files.Write(ctx, store.FenceChecksFile(from), raw)
}
