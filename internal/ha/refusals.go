package ha

import "encoding/json"

// Refusals say why a node would not start certain units or addresses, by name. Each text begins
// with that name and includes a remedy. No safety rule depends on them.
type Refusals map[string]string

// RefusalsFile is the file in which a node has its refusals for one type of services.
func RefusalsFile(serviceType, node string) string {
	return "nodes/" + node + "/" + serviceType + "_refusals"
}

// ParseRefusals returns none for a file that is corrupt.
func ParseRefusals(raw []byte) (r Refusals) {
	if json.Unmarshal(raw, &r) != nil {
		return nil
	}
	return r
}

// Encode returns the text of the file.
func (r Refusals) Encode() []byte {
	text, _ := json.Marshal(r) // only strings
	return text
}

// RefusalOf returns why a node would not start a service, or "". raw is the content of the node's
// [RefusalsFile], or nil if the file is missing. Every LRM that supports addresses writes their
// file at startup, so a missing file indicates an older LRM.
func RefusalOf(sid SID, raw []byte) string {
	if raw == nil && sid.Type() == AddressType {
		return sid.Name() + " is an address, and the LRM does not know those: upgrade pve-ha-go-etcd"
	}
	return ParseRefusals(raw)[sid.Name()]
}
