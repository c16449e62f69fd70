// Package probe asks QEMU, the guest agent and containers how a guest is. Package health judges what it
// sees.
//
// All of it happens in the background, with a time limit, and for only a few guests at once. The sockets
// of a VM serve one client at a time, and Proxmox VE gives up on them after three seconds: a backup then
// goes on without a freeze. So the probe is brief, leaves nothing half said, and stays away from an agent
// that somebody else uses or may need.
package probe
