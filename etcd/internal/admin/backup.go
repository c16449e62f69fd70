package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/hactl/cmdline"
)

func (m *Machine) backup(ctx context.Context, p cmdline.Params) error {
	file := p.Get("file")
	s, err := m.Place.Joined(m.Host)
	switch info, errFile := os.Lstat(file); {
	case err != nil:
		return err
	case file == "-" && m.Terminal:
		return errors.New("a backup is not for a terminal: name a file, or redirect the output")
	case file != "-" && errFile == nil && !info.Mode().IsRegular():
		return fmt.Errorf("%s is no regular file: name one, or - for the standard output", file)
	}
	var contents etcdstore.Contents
	if p.Flag("local") {
		contents, err = member.Stored(ctx, s)
	} else {
		err = m.withStore(func(store *etcdstore.Store) (err error) {
			if contents, err = store.Contents(ctx); err != nil && s.Embedded() {
				return fmt.Errorf("%w\nWith --local the backup has what this machine has last stored", err)
			}
			return err
		})
	}
	if err != nil {
		return err
	}
	b, err := describe(s, contents)
	if err != nil {
		return err
	}
	data, err := b.Encode()
	switch {
	case err != nil:
	case file == "-":
		_, err = m.Out.Write(data)
	default:
		err = settings.Write(file, data)
	}
	return err
}

// describe adds to the contents what a machine knows of its cluster.
func describe(s *settings.Settings, contents etcdstore.Contents) (b Backup, err error) {
	b = Backup{Made: time.Now().UTC(), Contents: contents}
	if s.Embedded() {
		authority, _ := trust.LoadAuthority(s.Place) // a witness has no key, so it cannot sign a revocation
		b.Endpoints, b.Authority = s.Endpoints(), authority.Cert
		b.Revocations, err = authority.Revocations()
	}
	return b, err
}

func readBackup(file string, stdin io.Reader) (b Backup, err error) {
	if file == "-" {
		return DecodeBackup(stdin)
	}
	f, err := os.Open(file)
	if err != nil {
		return b, err
	}
	defer f.Close()
	if b, err = DecodeBackup(f); err != nil {
		return b, fmt.Errorf("%s: %w", file, err)
	}
	return b, nil
}
