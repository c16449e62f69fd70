package ha

import (
	"encoding/json"

	"pveha/internal/perljson"
)

// ownKey reads the value of a key that only pve-ha-go writes. A value of an unknown form is treated
// as missing, and the rest of the status remains valid.
func ownKey[T any](p *statusParser, key string) T {
	var raw map[string]json.RawMessage
	var value, none T
	p.Extra(&raw, key)
	if json.Unmarshal(raw[key], &value) != nil {
		return none
	}
	return value
}

// writeOwnKey writes a key that is specific to pve-ha-go.
func writeOwnKey[T any](w *perljson.Writer, key string, value T) {
	if text, err := json.Marshal(value); err == nil {
		w.Key(key)
		w.Raw(text)
	}
}

// ownMap is ownKey for a map, which is nil if it is empty.
func ownMap[K ~string, V any](p *statusParser, key string) map[K]V {
	if m := ownKey[map[K]V](p, key); len(m) > 0 {
		return m
	}
	return nil
}

// writeOwnMap writes a map unless it is empty.
func writeOwnMap[K ~string, V any](w *perljson.Writer, key string, m map[K]V) {
	if len(m) > 0 {
		writeOwnKey(w, key, m)
	}
}
