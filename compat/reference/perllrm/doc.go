// Package perllrm is the LRM of the reference: it decides as that of the Perl stack does, mistakes
// included. It can run a guest on two nodes at once. Never use it on a real node.
package perllrm
