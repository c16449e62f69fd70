// Package e2e tests the package for etcd on containers. Each node is a fresh Debian with systemd, on which
// the package is installed and a cluster is founded as docs/etcd.md says. Only the watchdog device is a
// stand-in. The services are in a ledger outside the nodes, which tells when one runs twice.
//
// The tests have the build tag e2e: see "make etcd-e2e". "make etcd-demo" is a tour of such a cluster.
package e2e
