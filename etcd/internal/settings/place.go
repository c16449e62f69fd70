// Package settings has what a node on etcd keeps on its own disk: who it is, its certificate, and where
// the members are. [Open] makes the cluster store of that.
package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pveha/etcd/internal/etcdstore"
	"pveha/internal/daemon"
)

// Place is the root below which the files of a node are.
type Place string

// Local is the place of this machine.
const Local Place = "/"

// Config is the directory of the settings and the certificates.
func (p Place) Config() string { return filepath.Join(string(p), "etc", "pve-ha-etcd") }

// Data is the directory of what the programs write while they run.
func (p Place) Data() string { return filepath.Join(string(p), "var", "lib", "pve-ha-etcd") }

// File has the settings. The units do not start without it.
func (p Place) File() string { return filepath.Join(p.Config(), "node.conf") }

// CACert is the certificate of the cluster.
func (p Place) CACert() string { return filepath.Join(p.Config(), "ca.crt") }

// CAKey is the key of the cluster.
func (p Place) CAKey() string { return filepath.Join(p.Config(), "ca.key") }

// Cert is the certificate of the node.
func (p Place) Cert() string { return filepath.Join(p.Config(), "node.crt") }

// Key is the key of the node.
func (p Place) Key() string { return filepath.Join(p.Config(), "node.key") }

// Hook is a program that the administrator may install. It gets each notification as JSON on its standard input.
func (p Place) Hook() string { return filepath.Join(p.Config(), "notify") }

// Started exists from a start of the member until its clean exit or the next boot.
func (p Place) Started() string { return filepath.Join(string(p), "run", "pve-ha-member.started") }

// Database is the directory of the member.
func (p Place) Database() string { return filepath.Join(p.Data(), "etcd") }

// Tokens is the directory of the tokens that can still be used.
func (p Place) Tokens() string { return filepath.Join(p.Data(), "tokens") }

// Members has the client URLs of the members that were last seen, one on each line.
func (p Place) Members() string { return filepath.Join(p.Data(), "members") }

// Joining exists until init or join has finished. It has the members for the first start of this one.
func (p Place) Joining() string { return filepath.Join(p.Data(), "joining") }

// Unfinished reports whether init or join was begun and has not finished.
func (p Place) Unfinished() bool {
	_, err := os.Stat(p.Joining())
	return err == nil
}

// Barred exists if the member must never run again with its database. It has the reason.
func (p Place) Barred() string { return filepath.Join(p.Database(), "barred") }

// Rescued has the settings and a backup of the old cluster until recover has finished.
func (p Place) Rescued() Place { return Place(filepath.Join(p.Data(), "rescued")) }

// Open opens the store of this machine for the daemons and ha-manager.
func Open() (*etcdstore.Store, error) {
	host, err := daemon.NodeName()
	if err != nil {
		return nil, err
	}
	s, err := Local.Joined(host)
	if err != nil {
		return nil, err
	}
	if s.Witness {
		return nil, errors.New("this machine is a witness, which only votes: use another node")
	}
	return s.Open()
}

// Joined is [Place.Load] for a node that has finished joining.
func (p Place) Joined(host string) (*Settings, error) {
	s, err := p.Load(host)
	if err == nil && p.Unfinished() {
		return nil, errors.New("'pve-ha-etcd init' or 'join' has not finished on this node: run it again")
	}
	return s, err
}

// Write replaces a file that only its owner may read. After a power cut, the file has either the old or
// the new content.
func Write(name string, data []byte) error {
	dir := filepath.Dir(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".new-")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // the first error counts
		return fmt.Errorf("cannot write %s: %w", name, err)
	}
	return syncDir(dir)
}

// Remove removes a file durably, so that it does not reappear after a power cut.
func Remove(name string) error {
	if err := os.Remove(name); err != nil {
		return err
	}
	return syncDir(filepath.Dir(name))
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
