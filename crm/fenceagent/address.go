package fenceagent

import (
	"errors"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

var (
	hostName      = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)*\.?$`)
	meantAsIPv4   = regexp.MustCompile(`^([0-9.]+|(\d+\.){3}\d\w*|.*\.\d+)$`) // no top-level domain begins with a digit
	snmpTransport = regexp.MustCompile(`(?i)^(udp|tcp)6?:`)
)

// verifyAddress checks the form of the parameter "ip". It resolves no name.
func (m *Metadata) verifyAddress(value string) error {
	if m.usesSNMP() {
		value = snmpTransport.ReplaceAllString(value, "")
	}
	host, port, err := net.SplitHostPort(value)
	hasPort := err == nil
	switch {
	case strings.Contains(value, "/"):
		return errors.New("must be only a host name or an IP address, without a scheme, a path or a prefix length")
	case !hasPort:
		return verifyHost(value)
	case m.usesIPMI(), m.usesSNMP(): // others, such as fence_redfish, accept HOST:PORT
		return errors.New("must not have a port: give that as 'ipport'")
	case !isPort(port):
		return errors.New("has a port that is not from 1 to 65535")
	}
	return verifyHost(host)
}

func verifyHost(host string) error {
	address, err := netip.ParseAddr(strings.Trim(host, "[]"))
	isAddress := err == nil
	switch {
	case address.IsUnspecified(), address.IsMulticast():
		return errors.New("must be the address of a single machine")
	case isAddress:
		return nil
	case meantAsIPv4.MatchString(host):
		return errors.New("must have four numbers from 0 to 255, without leading zeros")
	case !hostName.MatchString(host):
		return errors.New("must be a host name or an IP address")
	}
	return nil
}

func isPort(value string) bool {
	port, err := strconv.ParseUint(value, 10, 16)
	return err == nil && port > 0
}
