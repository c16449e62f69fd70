//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"pveha/testbed/e2e/bed"
)

const (
	standInRoot  = "../testdata/pve-manager"
	proxyAddress = "127.0.0.1:8006" // inside the node
)

// proxmox is everything that differs between the stand-ins and a real Proxmox VE.
type proxmox interface {
	// install adds pveproxy, pvedaemon and pvesh to all nodes, without starting them.
	install(machine *bed.Layer) error
	boot(t testing.TB) (*bed.Cluster, error)
	// configure creates the users, and whatever else the daemons need to start.
	configure(n *bed.Node) error
	// dial returns a connection to pveproxy that carries plain HTTP.
	dial(n *bed.Node) (net.Conn, error)
}

func chosenProxmox() proxmox {
	if root := os.Getenv(pveVariable); root != "" {
		return realProxmox{root}
	}
	return standInProxmox{}
}

type standInProxmox struct{}

func (standInProxmox) install(machine *bed.Layer) error {
	return errors.Join(
		copyTree(standInRoot, machine.Dir()),
		copyTree(os.Getenv(extJSVariable), filepath.Join(machine.Dir(), "usr", "share", "javascript", "extjs")),
	)
}

func (standInProxmox) boot(t testing.TB) (*bed.Cluster, error) {
	return lab.Boot(t.Name(), nodeNames, t.Logf)
}

// configure has nothing to do, because the users are built into the stand-in.
func (standInProxmox) configure(*bed.Node) error { return nil }

func (standInProxmox) dial(n *bed.Node) (net.Conn, error) {
	return n.Dial(context.Background(), "tcp", proxyAddress)
}

type realProxmox struct{ root string }

// realFiles is a shell command that copies what the daemons need from the current directory to
// $0. The units of Proxmox VE are left out, because that of pveproxy downloads updates.
const realFiles = `cp -a --parents usr/bin/pveproxy usr/bin/pvedaemon usr/bin/pvesh usr/lib/*-linux-gnu \
	usr/share/perl5 usr/share/javascript usr/share/fonts* usr/share/*pve* \
	usr/bin/openssl usr/lib/ssl etc/ssl/openssl.cnf "$0"`

func (p realProxmox) install(machine *bed.Layer) error {
	command := exec.Command("sh", "-c", realFiles, machine.Dir())
	command.Dir = p.root
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("copy Proxmox VE from %s: %w: %s", p.root, err, out)
	}
	return errors.Join(
		copyTree(filepath.Join(standInRoot, unitDir), filepath.Join(machine.Dir(), unitDir)),
		machine.Pmxcfs(os.Getenv(pmxcfsVariable)),
	)
}

func (realProxmox) boot(t testing.TB) (*bed.Cluster, error) {
	return lab.BootReal(t.Name(), bed.Real{Nodes: nodeNames}, t.Logf)
}

func (realProxmox) configure(n *bed.Node) error {
	script, err := os.ReadFile("../testdata/configure-proxmox.sh")
	if err != nil {
		return err
	}
	_, err = n.Run("sh", "-c", string(script), "configure-proxmox", password, tokenSecret)
	return err
}

func (realProxmox) dial(n *bed.Node) (net.Conn, error) {
	certificate, err := os.ReadFile(n.Disk("root/pve-ssl.pem"))
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(certificate)
	conn, err := n.Dial(context.Background(), "tcp", proxyAddress)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{RootCAs: trusted, ServerName: n.Name, DynamicRecordSizingDisabled: true}), nil
}

// copyTree adds the files of one directory to another.
func copyTree(from, to string) error { return os.CopyFS(to, os.DirFS(from)) }
