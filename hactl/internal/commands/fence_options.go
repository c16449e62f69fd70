package commands

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// fenceOptionCommands returns the subcommands of "fence options".
func fenceOptionCommands() []cmdline.Command {
	var options []cmdline.Option
	for _, o := range fenceconfig.Options() {
		option := cmdline.Option{
			Name: o.Name, Kind: cmdline.Kind(o.Type), Enum: o.Choices, Default: o.Default,
			Help: strings.TrimSpace(o.Description + " " + o.Caution),
		}
		if o.Minimum != nil && o.Maximum != nil {
			option.TypeText = fmt.Sprintf("<integer> (%.0f - %.0f)", *o.Minimum, *o.Maximum)
		}
		if o.Unit == fenceconfig.Seconds {
			option = cli.InSeconds(option)
		}
		options = append(options, option)
	}
	return []cmdline.Command{
		{
			Words: "fence options show", Family: cli.FamilyOwn, New: true, Action: cli.Reader(showFenceOptions),
			Brief: "the fencing mode and the fence options",
			Help:  "Show the fencing mode and the fence options. The JSON output also has their ranges and descriptions.",
		},
		{
			Words: "fence options set", Family: cli.FamilyOwn, New: true, Action: cli.Writer(setFenceOptions),
			Brief:   "change the fencing mode or a fence option",
			Help:    "Change the fencing mode or fence options for the whole cluster. They take effect within ten seconds. --delete restores defaults.",
			Options: slices.Concat(options, []cmdline.Option{fenceDryRun}, cli.EditOptions),
		},
	}
}

// readFenceOptions returns the mode and the options, and the contents of their files.
func readFenceOptions(ctx context.Context, q *cli.Query) (listing fenceconfig.OptionListing, files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, file := range []string{store.DatacenterFile, store.FenceOptionsFile} {
		if files[file], err = q.Read(ctx, file); err != nil {
			return listing, nil, err
		}
	}
	c, err := readFenceSettings(ctx, q.Quietly())
	if err != nil {
		return listing, nil, err
	}
	nodes, err := q.Nodes(ctx)
	return fenceconfig.ListOptions(c, len(nodes), files), files, err
}

// FenceOptionList is the output of "fence options show --json".
type FenceOptionList struct {
	fenceconfig.OptionListing
	Problems []string `json:"problems"` // the lines of fence-options.cfg that are ignored
}

func showFenceOptions(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	listing, files, err := readFenceOptions(ctx, q)
	if err != nil {
		return err
	}
	list := FenceOptionList{OptionListing: listing}
	var text strings.Builder
	for _, o := range list.Options {
		value := strings.TrimSpace(o.Value + " " + o.Unit)
		if o.Value == "0" && o.Zero != "" {
			value = o.Zero
		}
		if !o.IsSet {
			value += " (default)"
		}
		fmt.Fprintf(&text, "%-24s %s\n", o.Name, value)
	}
	_, problems := hacfg.ParseFenceOptions(store.FenceOptionsFile, files[store.FenceOptionsFile])
	for i := range problems {
		problem := platform.Sprintf("line %d of fence-options.cfg is ignored: see {'ha-manager lint'}", problems[i].Line())
		list.Problems = append(list.Problems, problem)
		fmt.Fprintln(&text, problem)
	}
	return q.Print(list, text.String())
}

// requestedOptions returns the new values of a call by option, with "" for a default.
func requestedOptions(p cmdline.Params) (map[string]string, error) {
	values, problems := map[string]string{}, fenceconfig.Problems{}
	deleted := cfgparse.SplitList(p.Get("delete"))
	for _, o := range fenceconfig.Options() {
		value := p.Get(o.Name)
		if number, err := strconv.Atoi(strings.TrimSpace(value)); err == nil {
			value = strconv.Itoa(number)
		}
		switch isDeleted := slices.Contains(deleted, o.Name); {
		case isDeleted && p.Has(o.Name):
			problems[o.Name] = "it cannot be set and deleted at once"
		case isDeleted:
			values[o.Name] = ""
		case p.Has(o.Name):
			values[o.Name] = value
			if err := o.Property().Verify(value); err != nil {
				problems[o.Name] = err.Error()
			}
		}
	}
	for _, name := range deleted {
		if _, known := values[name]; !known && problems[name] == "" {
			problems["delete"] = fmt.Sprintf("there is no fence option '%s'", name)
		}
	}
	switch {
	case len(problems) > 0:
		return nil, asUsageError(problems)
	case len(values) == 0:
		return nil, cmdline.Misuse("no option was given")
	}
	return values, nil
}

func setFenceOptions(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	values, err := requestedOptions(p)
	if err != nil {
		return err
	}
	if p.Flag("dry-run") {
		e = e.Draft()
	}
	if err := e.Begin(ctx); err != nil {
		return err
	}
	known := fenceWarnings(ctx, e.Query)
	var edit optionEdit
	save := func(ctx context.Context) (err error) {
		if edit, err = planOptions(ctx, e.Query, p, values); err != nil {
			return err
		}
		return edit.save(ctx, e)
	}
	err = e.Locked(ctx, "", func(ctx context.Context) error {
		if _, setsMode := values[fenceconfig.Mode]; !setsMode {
			return save(ctx)
		}
		waiting := func(text string) { fmt.Fprintln(e.Stdio.Err, text) }
		return e.Editor.LockedFile(ctx, store.DatacenterFile, waiting, save)
	})
	if err != nil {
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(edit.events)) {
		e.RecordChange(*edit.events[file])
	}
	reportFenceChange(ctx, e.Query, p, edit.cautions, known)
	return nil
}

// optionEdit is a change of the mode or the options. Its maps have the names of files as keys.
type optionEdit struct {
	before, after map[string][]byte
	events        map[string]*history.Config // only of the files that change
	cautions      []string
}

func planOptions(ctx context.Context, q *cli.Query, p cmdline.Params, values map[string]string) (optionEdit, error) {
	listing, files, err := readFenceOptions(ctx, q)
	if err != nil {
		return optionEdit{}, err
	}
	if err := cli.CheckDigest(listing.Digest, p); err != nil {
		return optionEdit{}, err
	}
	edit := optionEdit{before: files, after: maps.Clone(files), events: map[string]*history.Config{}}
	for _, o := range listing.Options {
		value, requested := values[o.Name]
		if !requested {
			continue
		}
		if o.Name == fenceconfig.Mode && value != o.Value && hacfg.FencingMode(value).UsesDevices() {
			if err := requireUsableDevice(ctx, q); err != nil {
				return edit, err
			}
		}
		if err := edit.set(o, value); err != nil {
			return edit, err
		}
	}
	return edit, nil
}

// requireUsableDevice refuses a mode that would promise what no device can do. If only some nodes lack a device, their
// watchdogs fence them, and a warning says so.
func requireUsableDevice(ctx context.Context, q *cli.Query) error {
	cluster, err := fenceCluster(ctx, q)
	if err != nil {
		return err
	}
	raw, err := q.Read(ctx, store.FenceFile)
	if err != nil {
		return err
	}
	if fenceconfig.Parse(raw).HasUsableDevice(cluster) {
		return nil
	}
	return asUsageError(fenceconfig.Problems{fenceconfig.Mode: "no node has a usable fence device: add or repair one first"})
}

func (edit *optionEdit) set(o fenceconfig.Option, value string) error {
	file, key := o.Place()
	text, err := o.Write(edit.after[file], value)
	if err != nil || bytes.Equal(text, edit.after[file]) {
		return err
	}
	edit.after[file] = text
	if edit.events[file] == nil {
		edit.events[file] = &history.Config{File: file, Set: map[string]string{}}
	}
	event := edit.events[file]
	if value == "" {
		event.Unset = append(event.Unset, key)
		return nil
	}
	event.Set[key] = value
	if o.Caution != "" && value != o.Default {
		edit.cautions = append(edit.cautions, o.Name+": "+o.Caution)
	}
	return nil
}

// save writes the options before the mode, so that devices are never used with the former options.
func (edit *optionEdit) save(ctx context.Context, e *cli.Edit) error {
	written := map[string][]byte{}
	for _, file := range []string{store.FenceOptionsFile, store.DatacenterFile} {
		if edit.events[file] == nil {
			continue
		}
		if err := e.Editor.Write(ctx, file, edit.after[file]); err != nil {
			restoreFiles(ctx, e, written)
			return err
		}
		written[file] = edit.before[file]
	}
	return nil
}
