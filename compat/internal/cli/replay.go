package cli

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"pveha/hactl"
	"pveha/internal/store"
)

// outcome is the result of a call.
type outcome struct {
	stdout, stderr string
	exit           int
	files          map[string]string
}

// The cluster on which recordings are made, unless they say otherwise.
var (
	clusterNodes  = []string{"node1", "node2", "node3"}
	clusterGuests = map[string]store.Guest{
		"100": {Node: "node1", Type: "qemu"},
		"101": {Node: "node2", Type: "qemu"},
		"102": {Node: "node3", Type: "qemu"},
		"103": {Node: "node1", Type: "qemu"},
		"200": {Node: "node3", Type: "lxc"},
		"201": {Node: "node1", Type: "lxc"},
	}
)

// filesBefore returns the files before the call.
func (r *recording) filesBefore() map[string]string {
	files := map[string]string{}
	for name, data := range r.Before {
		if data != nil {
			files[name] = *data
		}
	}
	for node, data := range r.LRM {
		if data != nil {
			files[store.LRMStatusFile(node)] = *data
		}
	}
	return files
}

// filesAfter returns the files after the call, except those of the LRMs.
func (r *recording) filesAfter() map[string]string {
	files := map[string]string{}
	for name, data := range r.After {
		if data != nil {
			files[name] = *data
		}
	}
	return files
}

// replay repeats the call of a recording.
func (r *recording) replay(ctx context.Context) (o outcome, err error) {
	b, err := newBed(r)
	if b != nil {
		defer func() { err = errors.Join(err, b.close()) }()
	}
	if err != nil {
		return outcome{}, err
	}
	env, err := b.env()
	if err != nil {
		return outcome{}, err
	}
	o = r.call(ctx, env)
	o.files = b.filesAfter()
	return o, nil
}

// call runs the command in an environment.
func (r *recording) call(ctx context.Context, env hactl.Env) outcome {
	var stdout, stderr bytes.Buffer
	exit := hactl.Run(ctx, env, hactl.Stdio{
		Out: &stdout, Err: &stderr,
		Getenv: func(name string) string { return r.Env[name] },
	}, slices.Clone(r.Argv))
	return outcome{stdout: stdout.String(), stderr: stderr.String(), exit: exit}
}
