// Package formats compares how the cluster's files are read and written with recordings
// of the Perl stack.
//
// A recording, or vector, is one line of JSON: the kind of file, an input, and the
// result of the Perl stack: what it parsed, its warnings, what it would write back, or
// the text with which it died. An input that is not UTF-8 is in the field input_base64.
// Text in a vector has one character for each byte of the Perl stack's output, except
// for comments of rules, where the Perl stack itself decodes UTF-8.
package formats
