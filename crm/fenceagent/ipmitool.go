package fenceagent

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"

	"pveha/cfgparse"
)

// Parameters of fence_ipmilan. The agents for iDRAC, iLO and IMM are the same program.
const (
	ipmitoolPath = "ipmitool_path"
	bmcKey       = "hexadecimal_kg"
)

// wrapIPMITool passes the password to ipmitool in a file. ipmitool cannot read the BMC key from a
// file, so the key is passed in the environment, which only root can read.
func (in *input) wrapIPMITool(ctx context.Context) error {
	password, err := in.takeSecret(ctx, "password")
	if err != nil {
		return err
	}
	script := `exec "$helper" "$@"`
	if password != "" {
		script += ` -f "$secrets"` // overrides the placeholder
	}
	if text := in.options[bmcKey]; text != "" {
		key, err := quoteBMCKey(text)
		if err != nil {
			return err
		}
		delete(in.options, bmcKey)
		script = "export IPMI_KGKEY=" + key + "\n" + script + " -K"
	}
	return in.wrap(helper{parameter: ipmitoolPath, pkg: "ipmitool"}, script, password+"\n")
}

// maxBMCKey is the length of the key Kg in bytes (IPMI 2.0). Shorter ones are padded with zeros.
const maxBMCKey = 20

// quoteBMCKey returns the bytes of a hexadecimal key as a word for the shell.
func quoteBMCKey(text string) (string, error) {
	key, err := hex.DecodeString(text)
	if err != nil || len(key) > maxBMCKey {
		return "", errors.New("'" + bmcKey + "' must be up to 20 pairs of hexadecimal digits")
	}
	word, err := cfgparse.QuoteWord(string(bytes.TrimRight(key, "\x00")))
	if err != nil {
		return "", errors.New("'" + bmcKey + "' has a zero byte, so ipmitool would show it to all users: give the BMC another key")
	}
	return word, nil
}
