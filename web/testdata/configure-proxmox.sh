#!/bin/sh
# configure-proxmox.sh PASSWORD TOKEN-SECRET: runs inside a test node. It creates the directories
# and keys that the real pveproxy and pvedaemon need, and the users that the stand-ins have built in.
set -eu
password=$1 secret=$2 node=$(uname -n)

mkdir -p /var/log/pve/tasks /var/lib/pve-manager /etc/network
install -d -o www-data -g www-data /var/log/pveproxy
touch /etc/network/interfaces

cd /root
openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$node" -addext "subjectAltName=DNS:$node" -keyout pve-ssl.key -out pve-ssl.pem
tee /etc/pve/local/pve-ssl.pem <pve-ssl.pem >/etc/pve/pve-root-ca.pem
tee /etc/pve/local/pve-ssl.key /etc/pve/pve-www.key <pve-ssl.key >/etc/pve/priv/authkey.key
openssl rsa -in pve-ssl.key -pubout >/etc/pve/authkey.pub

cd /etc/pve
echo "root:$password" | chpasswd
for name in admin auditor nobody; do
    echo "user:$name@pve:1:0::::::" >>user.cfg
    echo "token:$name@pve!test:0:0::" >>user.cfg
    echo "$name@pve!test $secret" >>priv/token.cfg
    echo "$name:$(openssl passwd -5 "$password"):" >>priv/shadow.cfg
done
echo "acl:1:/:admin@pve:Administrator:" >>user.cfg
echo "acl:1:/:auditor@pve:PVEAuditor:" >>user.cfg
