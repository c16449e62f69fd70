package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/hactl/cmdline"
	"pveha/internal/store"
)

// writable are the files that neither a daemon nor ha-manager writes, each with its check.
var writable = map[string]func(name string, data []byte) error{
	store.DatacenterFile: func(name string, data []byte) error {
		_, problems := hacfg.ParseDatacenter(name, data)
		return joined(problems)
	},
	store.FenceOptionsFile: func(name string, data []byte) error {
		_, problems := hacfg.ParseFenceOptions(name, data)
		return joined(problems)
	},
	store.FenceFile: func(name string, data []byte) error {
		_, err := hacfg.ParseFenceStrictly(name, data)
		return err
	},
}

func writableFiles() []string { return slices.Sorted(maps.Keys(writable)) }

func joined(problems []hacfg.Problem) (err error) {
	for i := range problems {
		err = errors.Join(err, fmt.Errorf("%s line %d: %s", problems[i].File(), problems[i].Line(), problems[i].Cause()))
	}
	return err
}

func (m *Machine) withStore(use func(cluster *etcdstore.Store) error) error {
	s, err := m.Place.Joined(m.Host)
	if err != nil {
		return err
	}
	cluster, err := s.Open()
	if err != nil {
		return err
	}
	defer cluster.Close()
	return use(cluster)
}

// fileName also takes the path that a file has on Proxmox VE, which messages and documents name.
func fileName(p cmdline.Params) string { return strings.TrimPrefix(p.Get("file"), "/etc/pve/") }

func (m *Machine) ls(ctx context.Context, _ cmdline.Params) error {
	return m.withStore(func(cluster *etcdstore.Store) error { return list(ctx, m.Out, cluster, ".") })
}

// list prints all files below a name. What cannot be listed is a file.
func list(ctx context.Context, to io.Writer, cluster *etcdstore.Store, name string) error {
	below, err := cluster.List(ctx, name)
	if errors.Is(err, store.ErrAbsent) {
		_, err = fmt.Fprintln(to, name)
	}
	for _, inner := range below {
		if err == nil {
			err = list(ctx, to, cluster, path.Join(name, inner))
		}
	}
	return err
}

func (m *Machine) cat(ctx context.Context, p cmdline.Params) error {
	return m.withStore(func(cluster *etcdstore.Store) error {
		data, err := cluster.Read(ctx, fileName(p))
		if err == nil {
			_, err = m.Out.Write(data)
		}
		return err
	})
}

func (m *Machine) put(ctx context.Context, p cmdline.Params) error {
	name := fileName(p)
	check := writable[name]
	if check == nil {
		return fmt.Errorf("'%s' cannot be put: only %s can", name, strings.Join(writableFiles(), ", "))
	}
	hasSettings := name != store.FenceFile // whose lines have no keys, and passwords
	if p.Flag("merge") && !hasSettings {
		return cmdline.Misuse("--merge does not go with " + name)
	}
	return m.withStore(func(cluster *etcdstore.Store) error {
		data, err := io.ReadAll(io.LimitReader(m.In, store.MaxFileSize+1))
		switch {
		case err != nil:
			return err
		case len(data) > store.MaxFileSize:
			return fmt.Errorf("%s: a file may have %d bytes", name, store.MaxFileSize)
		case bytes.IndexByte(data, 0) >= 0:
			return fmt.Errorf("%s line %d: a zero byte: save the file as UTF-8", name, 1+bytes.Count(data[:bytes.IndexByte(data, 0)], []byte("\n")))
		}
		data = bytes.ReplaceAll(bytes.TrimPrefix(data, []byte("\ufeff")), []byte("\r\n"), []byte("\n"))
		if err := check(name, data); err != nil {
			return fmt.Errorf("%w\nNothing was changed", err)
		}
		waiting := func(text string) { fmt.Fprintln(m.Err, text) }
		return cluster.Domain(ctx, store.HADomain, waiting, func(ctx context.Context) error {
			old, err := cluster.Read(ctx, name)
			if err != nil && !errors.Is(err, store.ErrAbsent) {
				return err
			}
			if p.Flag("merge") {
				data = merge(old, data)
			}
			if err := cluster.Write(ctx, name, data); err != nil || !hasSettings {
				return err
			}
			reportDroppedSettings(m.Err, name, old, data)
			return nil
		})
	})
}

// keyOf returns the key of a line "key: value", or "".
func keyOf(line string) string {
	if key, _, found := strings.Cut(line, ":"); found && !strings.HasPrefix(strings.TrimSpace(key), "#") {
		return strings.TrimSpace(key)
	}
	return ""
}

// settingsOf returns the lines of a file by their keys.
func settingsOf(data []byte) map[string]string {
	lines := map[string]string{}
	for line := range strings.Lines(string(data)) {
		if key := keyOf(line); key != "" {
			lines[key] = strings.TrimSpace(line)
		}
	}
	return lines
}

// merge returns the old lines whose keys are not among the new ones, and then those.
func merge(old, data []byte) (merged []byte) {
	given := settingsOf(data)
	for line := range strings.Lines(string(old)) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		if given[keyOf(line)] == "" && !bytes.Contains(append([]byte("\n"), data...), []byte("\n"+line)) {
			merged = append(merged, line...)
		}
	}
	return append(merged, data...)
}

func reportDroppedSettings(to io.Writer, name string, old, data []byte) {
	before, now := settingsOf(old), settingsOf(data)
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if now[key] == "" {
			fmt.Fprintf(to, "%s: dropped '%s'. With --merge, put keeps other settings.\n", name, before[key])
		} else if now[key] != before[key] {
			fmt.Fprintf(to, "%s: replaced '%s'.\n", name, before[key])
		}
	}
}
