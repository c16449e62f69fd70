package bed

// AddBridge makes a network bridge on the node. systemd-nspawn has mounted /sys before it entered the
// node's network, so the directories of the interfaces are mounted anew.
func (n *Node) AddBridge(name string) error {
	if err := ip("-n " + n.scope() + " link add " + name + " up type bridge"); err != nil {
		return err
	}
	_, err := n.Run("sh", "-ec", `d=$(mktemp -d); mount -t sysfs sysfs $d
		for folder in class/net devices/virtual/net; do mount --bind $d/$folder /sys/$folder; done`)
	return err
}
