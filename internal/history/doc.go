// Package history has the events of the flight recorder: what a node saw and did. The daemons
// produce them, internal/history/recorder stores them, hactl/timeline tells them and crm/replay plays them again.
//
// The JSON form of an [Event] is stored data. A key or a value may be added, and none may be
// removed or change its meaning. A reader skips what it does not know.
package history
