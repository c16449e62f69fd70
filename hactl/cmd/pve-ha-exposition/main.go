// Command pve-ha-exposition encodes the metrics for "ha-manager metrics". It reads them as JSON, and
// prints them in the format that its argument names.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"pveha/hactl/exposition"
	"pveha/hactl/internal/metrics/wire"
	"pveha/internal/version"
)

func main() {
	if version.Answer("pve-ha-exposition", os.Args[1:], os.Stdout) {
		return
	}
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 || len(args[0]) == 0 || args[0][0] == '-' {
		return errors.New("this program is a part of 'ha-manager metrics': run that")
	}
	var families []wire.Family
	if err := json.NewDecoder(os.Stdin).Decode(&families); err != nil {
		return fmt.Errorf("standard input: %w", err)
	}
	text, err := exposition.Encode(families, wire.Format(args[0]))
	if err == nil {
		_, err = os.Stdout.Write(text)
	}
	return err
}
