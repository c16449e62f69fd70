// Package bed creates test clusters that are as real as possible on one machine. Each
// node is a container with systemd, its own network and its own disk. /etc/pve is a
// mount of the emulated cluster file system, or of a real pmxcfs on real corosync. The
// watchdog is a device outside the node, which cuts its power. The guests are processes
// that detect when they run twice.
//
// No product links this package. The programs inside the nodes that simulate hardware
// and guests are the test binary itself under other names: see [Lab.Main].
package bed
