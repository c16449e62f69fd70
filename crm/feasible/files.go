package feasible

// nodeFile checks a file or a device that each node has for itself, by what the LRM of the target has published. It reports whether
// that LRM has looked. id is the path or the ID of the volume.
func (k *check) nodeFile(key, id string) (isKnown bool) {
	file, isKnown := k.host(k.To).conditions.Files[id]
	if file.Fault != "" {
		k.refuse(fileMissing, id, key)
	}
	return isKnown
}

// lacksFile is nodeFile for a path whose existence does not show that it is the same device, or has the guest's data.
func (k *check) lacksFile(key, id string) bool {
	return k.nodeFile(key, id) && k.host(k.To).conditions.Files[id].Fault != ""
}
