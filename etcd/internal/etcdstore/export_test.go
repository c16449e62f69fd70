package etcdstore

import "time"

// SetPatience changes [Config.Patience] for later calls.
func (s *Store) SetPatience(d time.Duration) { s.patience.Store(int64(d)) }
