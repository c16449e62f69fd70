package PVE::Storage::ISCSIDirectPlugin;

# ISCSIDirectPlugin.pm of pve-storage 9.1.7, which never asks its portal.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

sub status { return (0, 0, 0, 1) }

my sub lun { return 0 + $_[0] =~ s/\Alun//r }

sub path {
    my ($class, $id, $storage, $name) = @_;
    return "iscsi://$storage->{portal}/$storage->{target}/" . lun($name);
}

sub qemu_blockdev_options {
    my ($class, $id, $storage, $name) = @_;
    return { driver => 'iscsi', transport => 'tcp', $storage->%{qw(portal target)}, lun => lun($name) };
}

1;
