package cli

import (
	"context"
	"fmt"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/fencedrill"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

// Edit is the environment of a command that changes files.
type Edit struct {
	*Query
	Editor Editor
	Units  Units                                  // nil in a dry run
	Drain  *drain.Machine                         // nil where nodes cannot be drained
	Drill  *fencedrill.Machine                    // the same
	Record func(event history.Event, user string) // nil in a dry run
}

// Queue appends a command for the CRM.
func (e *Edit) Queue(ctx context.Context, command ha.Command) error {
	err := e.Locked(ctx, "", func(ctx context.Context) error {
		data, err := e.Read(ctx, store.CommandsFile)
		if err != nil {
			return err
		}
		return e.Editor.Write(ctx, store.CommandsFile, append(data, command.String()+"\n"...))
	})
	if err == nil && e.Record != nil {
		e.Record(history.CommandEvent(command.String()), e.User())
	}
	return err
}

// RecordChange adds a configuration change to the history, in the name of the user.
func (e *Edit) RecordChange(change history.Config) {
	if e.Record == nil {
		return
	}
	event := history.Event{Kind: history.KindConfig, Config: &change}
	if change.File == store.ResourcesFile {
		event.SID = ha.SID(change.Section)
	}
	e.Record(event, e.User())
}

// haDir is where the files of the HA stack are.
const haDir = "ha"

// Begin checks for quorum and creates the directory of the HA files.
func (e *Edit) Begin(ctx context.Context) error {
	if err := e.RequireQuorum(ctx); err != nil {
		return err
	}
	// If this fails, writing a file to the directory fails too.
	_ = e.Editor.MakeDir(ctx, haDir)
	return nil
}

// Locked runs body while it holds the lock of the HA domain. prefix is put before error
// messages.
func (e *Edit) Locked(ctx context.Context, prefix string, body func(context.Context) error) error {
	waiting := func(text string) { fmt.Fprintln(e.Stdio.Err, text) }
	err := e.Editor.Locked(ctx, waiting, body)
	if err != nil && prefix != "" {
		return fmt.Errorf("%s: %w", prefix, err)
	}
	return err
}

// Write replaces a file with a configuration in canonical format.
func (e *Edit) Write(ctx context.Context, name string, print func() ([]byte, error)) error {
	data, err := print()
	if err != nil {
		return err
	}
	return e.Editor.Write(ctx, name, data)
}

// CheckDigest returns an error if the file has changed since the caller read it. A
// digest of "0" counts as none.
func CheckDigest(current string, p cmdline.Params) error {
	seen := p.Get("digest")
	if seen == "0" {
		seen = ""
	}
	return cfgparse.CheckDigest(current, seen)
}

// Change reads a configuration file under the lock of the HA domain, edits it, and writes it.
func Change[T interface{ Write() ([]byte, error) }](
	ctx context.Context, e *Edit, prefix, name string, read func(context.Context) (T, error), edit func(context.Context, T) error,
) error {
	return e.Locked(ctx, prefix, func(ctx context.Context) error {
		file, err := read(ctx)
		if err != nil {
			return err
		}
		if err := edit(ctx, file); err != nil {
			return err
		}
		return e.Write(ctx, name, file.Write)
	})
}

// Draft returns an environment whose changes stay in memory, where only it reads them.
func (q *Query) Draft() *Edit {
	d, changed := draft{q.Cluster, map[string][]byte{}}, *q
	changed.Cluster, changed.Source = d, d
	return &Edit{Query: &changed, Editor: d}
}

// IsDraft reports whether the changes stay in memory.
func (e *Edit) IsDraft() bool {
	_, isDraft := e.Editor.(draft)
	return isDraft
}

// draft is the cluster with changes that stay in memory.
type draft struct {
	Cluster
	files map[string][]byte
}

func (d draft) Read(ctx context.Context, name string) ([]byte, error) {
	if data, written := d.files[name]; written {
		return data, nil
	}
	return d.Cluster.Read(ctx, name)
}

func (d draft) Write(_ context.Context, name string, data []byte) error {
	d.files[name] = data
	return nil
}

func (draft) MakeDir(context.Context, string) error { return nil }

func (draft) Locked(ctx context.Context, _ func(string), body func(context.Context) error) error {
	return body(ctx)
}

func (draft) LockedFile(ctx context.Context, _ string, _ func(string), body func(context.Context) error) error {
	return body(ctx)
}

func (d draft) Remove(_ context.Context, name string) error {
	d.files[name] = nil // readers take a missing file for an empty one
	return nil
}
