// Package packaging has the Debian package pve-ha-go-etcd, which build.sh makes: make etcd-deb.
package packaging
