package PVE::SSHInfo;

# SSHInfo.pm of pve-cluster 9.1.6. It sets no timeout, and asks for a node's address in the
# migration network by ssh to its main address.

use strict;
use warnings;

use PVE::Cluster;
use PVE::Tools;

sub get_ssh_info {
    my ($node, $network) = @_;

    my $main = { name => $node, ip => PVE::Cluster::remote_node_ip($node) };
    return $main if !defined($network);

    my $ip;
    my @ask = (ssh_info_to_command($main)->@*, qw(pvecm mtunnel -migration_network), $network, '-get_migration_ip');
    PVE::Tools::run_command(\@ask, outfunc => sub { ($ip) = $_[0] =~ m/\Aip: '(.*)'\z/ });
    die "failed to get ip for node '$node' in network '$network'\n" if !defined($ip);
    return { name => $node, ip => $ip, network => $network };
}

sub ssh_info_to_command {
    my ($info, @more) = @_;

    my @options = (
        'BatchMode=yes', "HostKeyAlias=$info->{name}",
        "UserKnownHostsFile=/etc/pve/nodes/$info->{name}/ssh_known_hosts", 'GlobalKnownHostsFile=none',
    );
    return [qw(/usr/bin/ssh -e none), (map { ('-o', $_) } @options), @more, "root\@$info->{ip}"];
}

1;
