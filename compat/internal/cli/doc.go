// Package cli replays recordings of the Perl ha-manager command with our own command,
// and reports the differences.
//
// A recording is one call: the files of the cluster before it, the arguments, the
// environment, the time, then standard output, standard error, the exit status and the
// files after it. A recording that needs a live file system names the condition in
// which it was made; the test sets up the same condition with the emulated cluster file
// system.
//
// Some things cannot be the same and are not compared. The Perl command takes several
// orders from a hash: that of error lines, that of the nodes of a group, and that of
// new rules with the same ordinal. Warnings of the Perl interpreter about uninitialized
// values are ignored. For the exit status only zero and non-zero are compared: a status
// of the Perl command other than 0 and 255 is the leftover error number of an earlier
// system call.
//
// Three kinds of differences are removed before the comparison (kinds.go): output that
// releases after 5.2.0 added, lines of a configuration file that the Perl command loses
// and pve-ha-go keeps, and our messages about rules that are not applied. A call is not
// compared if the recorded release rejected an option that was added later, or if pve-ha-go
// refuses to edit a file because the Perl command would lose a section.
//
// All other differences must be in the list of exceptions, once and with a reason, and
// every exception must still be needed.
package cli
