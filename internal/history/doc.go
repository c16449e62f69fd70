// Package history defines the events of the flight recorder: what a node saw and did. The daemons
// produce the events, node/recorder stores them, hactl/timeline presents them and
// crm/replay replays them.
//
// The JSON form of an [Event] is a storage format. Keys and values may be added, but must not be
// removed or change their meaning. A reader skips what it does not know.
package history
