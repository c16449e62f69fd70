package PVE::DataCenterConfig;

use strict;
use warnings;

use PVE::Cluster;

PVE::Cluster::cfs_register_file('datacenter.cfg', sub {
    my ($text) = @_;

    my ($network) = $text =~ m/^migration:.*\bnetwork=([^,\s]+)/m;
    return defined($network) ? { migration => { network => $network } } : {};
});

1;
