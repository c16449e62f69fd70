// Package packaging has the Debian packages pve-ha-go, pve-ha-go-observer, pve-ha-go-web and pve-ha-go-simulator.
// build.sh builds them with nfpm from programs, units, manual pages and maintainer scripts. The
// scripts leave the switch between the stacks to package switchover.
//
// Most tests have the build tag deb, because they need root, containers and the tools
// of build.sh: make package-test. They install the package on nodes with real systemd,
// together with a stand-in for the Perl package pve-ha-manager, which is built from
// testdata/perl, and one for pve-manager, from testdata/manager and web/testdata/pve-manager.
package packaging
