package PVE::SSHInfo;

# The address in a migration network is asked of the node itself, by ssh without any
# timeout (pve-cluster 9.1.6, SSHInfo.pm).
sub get_ssh_info {
    my ($node, $network) = @_;
    return { ip => "main-$node" } if !defined($network);
    PVE::Tools::run_command([ssh_info_to_command(get_ssh_info($node))->@*, 'pvecm', 'mtunnel']);
    return { ip => "migration-$node" };
}

sub ssh_info_to_command {
    my ($info, @options) = @_;
    return ['/usr/bin/ssh', @options, "root\@$info->{ip}"];
}
1;
