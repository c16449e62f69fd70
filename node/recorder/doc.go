// Package recorder stores history events on the local disk and reads them back. Its [ChangeRecorder] derives events
// from changes of the cluster files.
//
// Each program has its own stream, split into segments that are named after their first event, such as
// lrm-000000000001.rec. A segment, like an export, is a sequence of frames. A frame consists of the byte 0x1e, the
// CRC-32 of the JSON in hex, a space, the JSON and a newline. Neither delimiter occurs in the JSON, so a reader can
// resynchronize after corruption. The first frame names the format, and the others are events. Every segment begins
// with the full text of all recorded files, so the oldest segments can be deleted.
//
// The writer of a stream holds a lock on a file such as lrm.lock, and notes its last event there. That lets a
// reader detect events that are missing at the end.
package recorder
