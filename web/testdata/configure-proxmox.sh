#!/bin/sh
# configure-proxmox.sh PASSWORD TOKEN-SECRET: runs inside a test node. It creates the directories
# and keys that the real pveproxy and pvedaemon need. On the first node, it also creates the keys of
# the cluster, and the users that the stand-ins have built in.
set -eu
password=$1 secret=$2 node=$(uname -n)

mkdir -p /var/log/pve/tasks /var/lib/pve-manager /etc/network
install -d -o www-data -g www-data /var/log/pveproxy
touch /etc/network/interfaces
echo "root:$password" | chpasswd

# pveproxy recognizes the other nodes by the fingerprints of these certificates.
cd /root
openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$node" -addext "subjectAltName=DNS:$node" -keyout pve-ssl.key -out pve-ssl.pem
cat pve-ssl.pem >/etc/pve/local/pve-ssl.pem
cat pve-ssl.key >/etc/pve/local/pve-ssl.key
[ ! -e /etc/pve/authkey.pub ] || exit 0

cat pve-ssl.pem >/etc/pve/pve-root-ca.pem
tee /etc/pve/pve-www.key <pve-ssl.key >/etc/pve/priv/authkey.key
openssl rsa -in pve-ssl.key -pubout >/etc/pve/authkey.pub

cd /etc/pve
for name in admin auditor console modify nobody; do
    echo "user:$name@pve:1:0::::::" >>user.cfg
    echo "token:$name@pve!test:0:0::" >>user.cfg
    echo "$name@pve!test $secret" >>priv/token.cfg
    echo "$name:$(openssl passwd -5 "$password"):" >>priv/shadow.cfg
done
cat >>user.cfg <<END
role:Console:Sys.Audit,Sys.Console:
role:Modify:Sys.Audit,Sys.Modify:
acl:1:/:admin@pve:Administrator:
acl:1:/:auditor@pve:PVEAuditor:
acl:1:/:console@pve:Console:
acl:1:/:modify@pve:Modify:
END
