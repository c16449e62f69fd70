// Package perlstack has, in the packages below it, daemons that decide as those of the Perl stack do, mistakes
// included. They play the recordings byte for byte, and they are the Perl nodes of storms and container
// clusters. They can run a guest on two nodes at once, so no program for a node links them.
//
// The reference is frozen: it changes only when a recording asks for it. It shares formats, rules and scores
// with the product, and the environments. It shares no decision about states, locks or watchdogs. This
// package itself has what both daemons share: their lock, and what they read from the states of services.
package perlstack
