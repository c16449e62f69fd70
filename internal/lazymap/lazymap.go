// Package lazymap writes to maps that are allocated only when they get their first entry.
package lazymap

// Set sets a value in a map that may be nil.
func Set[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}
