// Package e2e tests the API routes and the panels of pve-ha-go-web on clusters of containers,
// with the real daemons and commands, and with headless Chromium.
//
// "make web-test" serves them from the stand-ins of pveproxy and pvedaemon in
// web/testdata/pve-manager. "make web-test PVE=DIR" runs the same tests with the programs and
// the JavaScript of the Proxmox VE that is installed in DIR, on real corosync and pmxcfs.
package e2e
