package PVE::Cluster;

# Cluster.pm of pve-cluster 9.1.6. It knows nothing before cfs_update, and reads only the files
# whose module has been loaded.

use strict;
use warnings;

use JSON;

use PVE::Tools;

my ($members, %parsers);

my sub read_json {
    my ($name) = @_;
    return decode_json(PVE::Tools::file_get_contents("/etc/pve/$name") =~ s/\0+\z//r);
}

sub cfs_update { $members = read_json('.members') }

sub get_vmlist { return $members ? read_json('.vmlist') : {} }

sub check_cfs_quorum {
    die "cluster not ready - no quorum?\n" if !read_json('.members')->{cluster}->{quorate};
}

sub remote_node_ip {
    my ($node) = @_;
    return $members && $members->{nodelist}->{$node}->{ip} || die "unable to get IP for node '$node'\n";
}

sub cfs_register_file {
    my ($name, $parser) = @_;
    $parsers{$name} = $parser;
}

sub cfs_read_file {
    my ($name) = @_;

    my $parser = $parsers{$name} // die "unknown file '$name'\n";
    my $exists = $members && -e "/etc/pve/$name";
    return $parser->($exists ? PVE::Tools::file_get_contents("/etc/pve/$name") : '');
}

1;
