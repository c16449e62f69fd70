package PVE::Cluster;

# Stand-in for Cluster.pm of pve-cluster. It reads the files of /etc/pve where the real one asks pmxcfs.

use strict;
use warnings;

use JSON;

sub read_json {
    my ($name) = @_;

    open(my $file, '<', "/etc/pve/$name") or return {};
    return decode_json(join('', <$file>) || '{}');
}

sub get_members { return read_json('.members')->{nodelist} }

sub get_nodelist { return [keys %{ get_members() }] }

sub check_node_exists {
    my ($node, $noerr) = @_;

    return 1 if get_members()->{$node};
    return undef if $noerr;
    die "no such cluster node '$node'\n";
}

# A node without an address among the members is looked up by its name.
sub remote_node_ip {
    my ($node) = @_;

    my $member = get_members()->{$node} // {};
    return ($member->{ip} =~ /(.*)/)[0] if $member->{ip};
    my $address = gethostbyname($node)
        // die "hostname lookup '$node' failed - failed to get address info for: $node: Name or service not known\n";
    return (join('.', unpack('C4', $address)) =~ /(.*)/)[0];
}

1;
