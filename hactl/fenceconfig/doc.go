// Package fenceconfig shows and changes the configuration of fencing: the devices in fence.cfg, the mode in
// datacenter.cfg, and fence-options.cfg. It works on the contents of these files, and does no I/O.
//
// A change touches only the words that it concerns. Comments, line ends and lines that are not understood stay as they
// are. No listing, digest or error depends on a password.
package fenceconfig
