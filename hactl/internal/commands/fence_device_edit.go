package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"pveha/crm/fenceagent"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/history"
	"pveha/internal/store"
)

// changeDevice implements "fence device add", "set" and "connect".
func changeDevice(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	change, err := readDeviceChange(ctx, e.Stdio, p)
	if err != nil {
		return err
	}
	event := history.Config{Added: change.Agent != ""}
	return editDevices(ctx, e, p, event, func(d *fenceconfig.Draft) error { return d.Apply(change) })
}

// disconnectNode implements "fence device disconnect".
func disconnectNode(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	change := fenceconfig.Change{Name: p.Get("device"), Disconnect: []string{p.Get("node")}}
	return editDevices(ctx, e, p, history.Config{}, func(d *fenceconfig.Draft) error { return d.Apply(change) })
}

// removeDevice implements "fence device remove".
func removeDevice(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return editDevices(ctx, e, p, history.Config{Removed: true}, func(d *fenceconfig.Draft) error { return d.Remove(p.Get("device")) })
}

// editDevices changes fence.cfg under the lock of the HA domain. The history gets the name of the device, and none of its
// settings.
func editDevices(ctx context.Context, e *cli.Edit, p cmdline.Params, event history.Config, edit func(*fenceconfig.Draft) error) error {
	if p.Flag("dry-run") {
		e = e.Draft()
	}
	if err := e.Begin(ctx); err != nil {
		return err
	}
	known := fenceWarnings(ctx, e.Query) // this also asks the agents for their metadata before the lock is taken
	var draft *fenceconfig.Draft
	var changed bool
	err := e.Locked(ctx, "", func(ctx context.Context) error {
		var err error
		if draft, err = draftDevices(ctx, e.Query, p); err != nil {
			return err
		}
		before := draft.Bytes()
		if err := edit(draft); err != nil {
			return asUsageError(err)
		}
		changed = len(draft.Secrets) > 0 || !bytes.Equal(before, draft.Bytes())
		if !changed {
			return nil
		}
		return saveDevices(ctx, e, draft)
	})
	if err != nil {
		return err
	}
	if changed {
		event.File, event.Section = store.FenceFile, p.Get("device")
		e.RecordChange(event)
	}
	reportFenceChange(ctx, e.Query, p, draft.Warnings, known)
	return nil
}

// draftDevices reads fence.cfg for a change, and checks the digest of the call.
func draftDevices(ctx context.Context, q *cli.Query, p cmdline.Params) (*fenceconfig.Draft, error) {
	cluster, err := fenceCluster(ctx, q)
	if err != nil {
		return nil, err
	}
	raw, err := q.Read(ctx, store.FenceFile)
	if err != nil {
		return nil, err
	}
	draft, err := fenceconfig.NewDraft(raw, cluster)
	if err != nil || !p.Has("digest") {
		return draft, err
	}
	return draft, cli.CheckDigest(draft.List(cluster).Digest, p)
}

// asUsageError reports refused settings like invalid options, so that a form can mark their fields.
func asUsageError(err error) error {
	if problems, found := errors.AsType[fenceconfig.Problems](err); found {
		return &cmdline.UsageError{Text: "Parameter verification failed.", Problems: problems}
	}
	return err
}

// saveDevices writes the passwords before the file that refers to them. If a write fails, it tries to put back the
// former passwords.
func saveDevices(ctx context.Context, e *cli.Edit, draft *fenceconfig.Draft) (err error) {
	if len(draft.Secrets) > 0 {
		// If these fail, writing a file to the directory fails too.
		_ = e.Editor.MakeDir(ctx, path.Dir(fenceagent.StoreDir))
		_ = e.Editor.MakeDir(ctx, fenceagent.StoreDir)
	}
	former := map[string][]byte{}
	defer func() {
		if err != nil {
			restoreFiles(ctx, e, former)
		}
	}()
	for _, file := range slices.Sorted(maps.Keys(draft.Secrets)) {
		old, err := e.Read(ctx, file)
		if err != nil {
			return err
		}
		former[file] = old
		if err := e.Editor.Write(ctx, file, []byte(draft.Secrets[file]+"\n")); err != nil {
			return err
		}
	}
	if err := e.Editor.Write(ctx, store.FenceFile, draft.Bytes()); err != nil {
		return err
	}
	for _, file := range draft.Obsolete() {
		if err := e.Editor.Remove(ctx, file); err != nil && !errors.Is(err, store.ErrAbsent) {
			draft.Warnings = append(draft.Warnings, fmt.Sprintf("the password in %s is no longer used, but was not deleted: %s", snapshot.Path(file), err))
		}
	}
	return nil
}

// restoreFiles undoes the first writes of a change that has failed. A nil content means that there was no file.
func restoreFiles(ctx context.Context, e *cli.Edit, former map[string][]byte) {
	for file, content := range former {
		var err error
		if content == nil {
			err = e.Editor.Remove(ctx, file)
		} else {
			err = e.Editor.Write(ctx, file, content)
		}
		if err != nil && !errors.Is(err, store.ErrAbsent) {
			fmt.Fprintf(e.Stdio.Err, "warning: %s may have been changed all the same\n", snapshot.Path(file))
		}
	}
}
