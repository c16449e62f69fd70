// Package hacfg provides typed access to the files of the HA stack: resources.cfg,
// groups.cfg, rules.cfg, fence.cfg, our policies, and the part of datacenter.cfg that HA
// uses. It knows their defaults and checks.
//
// A Parse function returns the valid part of a file, and a Problem for everything else.
// Warning of a Problem is the line that the Perl stack logs. A Write method writes a
// file in the canonical format of the Perl stack, byte for byte. One difference: the
// nodes of a group keep their order, while the Perl stack writes them in random order.
//
// A file can contain more than that format: comments, properties and types of a newer
// release, mistakes, Windows line ends. Then Write changes only the lines with new
// values and keeps all others. A rule with a line that is not understood must not be
// applied, see Rule.NotUnderstood.
//
// Write returns an error where the Perl stack would write a file that loses data: if a
// section is invalid, a required list is empty, an encoded comment is too long, a
// priority exceeds 64 bits, or arguments in fence.cfg would be read differently.
package hacfg
