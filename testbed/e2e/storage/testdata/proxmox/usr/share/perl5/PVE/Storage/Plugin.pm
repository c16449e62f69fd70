package PVE::Storage::Plugin;

# The base of the plugins, which is also that of a directory: Plugin.pm of pve-storage 9.1.7.

use strict;
use warnings;

use PVE::ProcFSTools;
use PVE::Tools;

# How long a directory may take to answer, in seconds.
use constant TIMEOUT => 2;

my %classes = (dir => '', cephfs => 'CephFS', drbd => 'DRBD', iscsidirect => 'ISCSIDirect', lvm => 'LVM', nfs => 'NFS', rbd => 'RBD');

sub lookup {
    my ($class, $type) = @_;
    return 'PVE::Storage::' . ($classes{$type} // die "unknown section type '$type'\n") . 'Plugin';
}

sub check_connection { return 1 }

sub activate_storage {
    my ($class, $id, $storage) = @_;

    my $path = $storage->{path} // return;
    die "unable to activate storage '$id' - directory is expected to be a mount point but is not mounted: '$path'\n"
        if $storage->{is_mountpoint} && !PVE::ProcFSTools::is_mounted($path);
    PVE::Tools::run_fork_with_timeout(TIMEOUT, sub { -d $path })
        or die "unable to activate storage '$id' - directory '$path' does not exist or is unreachable\n";
}

# Returns the total, free and used bytes and whether the storage is active. It calls only statfs(2).
sub status {
    my ($class, $id, $storage) = @_;

    my $statfs = sub { exec(qw(stat --file-system --printf=), $storage->{path}) };
    return if !PVE::Tools::run_fork_with_timeout(TIMEOUT, $statfs);
    return (2, 1, 1, 1);
}

sub path {
    my ($class, $id, $storage, $name) = @_;
    return "$storage->{path}/images/$name";
}

sub map_volume { return shift->path(@_) }

sub qemu_blockdev_options {
    my $path = shift->path(@_);
    return { driver => -b $path ? 'host_device' : 'file', filename => $path };
}

sub activate_volume {
    my ($class, $id, $storage, $name) = @_;
    die "volume '$id:$name' does not exist\n" if $storage->{path} && !-e $class->path($id, $storage, $name);
}

sub deactivate_volume { }

1;
