// Package e2e tests the daemons on clusters of three nodes, with real systemd, a
// mounted cluster file system, a watchdog that cuts the power, and processes as guests
// that detect when they run twice. Some clusters have BMCs, and fence with Debian's agents.
//
// The tests have the build tag e2e, because they need root and containers: make e2e.
// They run in real time; several clusters run in parallel. Those that also have the tag
// real run on up to seven nodes with real corosync and pmxcfs: make e2e-corosync.
package e2e
