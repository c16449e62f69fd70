package bed

import "errors"

const sshdUnit = `[Unit]
Description=OpenSSH for the nodes of the cluster
[Service]
Type=notify
RuntimeDirectory=sshd
ExecStart=/usr/sbin/sshd -D -h /etc/ssh/node_key
[Install]
WantedBy=multi-user.target
`

// sshSetup gets the unit. It writes from inside, because a virtual machine does not share its disk.
const sshSetup = `printf %s "$0" >/etc/ssh/node-sshd.service
mkdir -p -m 700 /root/.ssh
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/node_key
systemctl -q enable --now /etc/ssh/node-sshd.service`

// ConnectSSH starts Debian's sshd on every node, also after a boot, and lets root of each node log in
// on the others. As in Proxmox VE 8.2 and later, the key of a node is only known under its name, in
// the file ssh_known_hosts of its directory.
func (c *Cluster) ConnectSSH() error {
	var users string
	for _, n := range c.nodes {
		if _, err := n.Run("sh", "-ec", sshSetup, sshdUnit); err != nil {
			return err
		}
		user, err := n.Run("cat", "/root/.ssh/id_ed25519.pub")
		host, err2 := n.Run("cat", "/etc/ssh/node_key.pub")
		if err = errors.Join(err, err2); err == nil {
			err = n.Files().Write("nodes/"+n.Name+"/ssh_known_hosts", []byte(n.Name+" "+host))
		}
		if err != nil {
			return err
		}
		users += user
	}
	for _, n := range c.nodes {
		if _, err := n.Run("sh", "-c", `printf %s "$0" >/root/.ssh/authorized_keys`, users); err != nil {
			return err
		}
	}
	return nil
}
