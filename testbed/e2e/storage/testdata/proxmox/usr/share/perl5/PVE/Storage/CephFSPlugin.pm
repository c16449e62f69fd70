package PVE::Storage::CephFSPlugin;

# CephFSPlugin.pm of pve-storage 9.1.7, with the option fuse. It does not renew a dead mount.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

use File::Path qw(make_path);

use PVE::ProcFSTools;
use PVE::Tools;

sub activate_storage {
    my ($class, $id, $storage) = @_;

    if (!PVE::ProcFSTools::is_mounted($storage->{path})) {
        make_path($storage->{path});
        my @client = (qw(ceph-fuse --id admin -c /etc/pve/ceph.conf --keyfile), "/etc/pve/priv/ceph/$id.secret");
        PVE::Tools::run_command([qw(systemd-run --quiet --collect --service-type=forking), @client, $storage->{path}]);
    }
    $class->SUPER::activate_storage($id, $storage);
}

sub status {
    my ($class, $id, $storage) = @_;
    return PVE::ProcFSTools::is_mounted($storage->{path}) ? $class->SUPER::status($id, $storage) : ();
}

1;
