// Package probe collects health observations from QEMU, the guest agent and containers. Package health evaluates
// them.
//
// All checks run in the background, with a timeout, and for only a few guests at once. The sockets of a VM serve
// one client at a time, and Proxmox VE gives up on them after three seconds, in which case a backup continues
// without freezing the file systems. The probe therefore keeps its connections short, never leaves a partial
// request behind, and avoids an agent that another client is using or may need.
package probe
