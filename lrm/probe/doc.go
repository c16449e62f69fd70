// Package probe asks QEMU, the guest agent and containers how a guest is.
package probe
