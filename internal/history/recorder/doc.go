// Package recorder stores the events of the flight recorder on the disk of a node, and reads them.
//
// Each program has a stream of its own, in segments that are named after their first event:
// lrm-000000000001.rec. A segment, like an export, is a sequence of frames: the byte 0x1e, the CRC-32 of
// the JSON in hex, a space, JSON, and a newline. Neither delimiter occurs in JSON, so damage ends at the
// next frame. The first frame names the format, and the others are events. Every segment begins with all
// files whole, so the oldest can be deleted.
//
// The writer of a stream holds a lock on lrm.lock, and notes its last event there. That shows events
// that are missing at the end.
package recorder
