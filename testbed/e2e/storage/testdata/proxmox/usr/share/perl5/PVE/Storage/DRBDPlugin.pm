package PVE::Storage::DRBDPlugin;

# One DRBD device for each guest, with the guest's ID as its minor number. DRBD 9 promotes a device at
# its first open and demotes it at its last close (drbd_main.c, drbd_open and drbd_release). Debian's
# kernel has DRBD 8.4, so this plugin does that. A container uses the file behind the device instead.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

use PVE::Tools;

my sub in_container { return -e '/run/systemd/container' }

my sub set_role {
    my ($role, $path) = @_;
    PVE::Tools::run_command(['/sbin/drbdsetup', $role, $path]) if -b $path;
}

sub status { return (2, 1, 1, 1) }

sub path {
    my ($class, $id, $storage, $name) = @_;

    my ($owner) = $name =~ m/\Avm-(\d+)-/;
    return in_container() ? "/srv/shared/disk-$owner" : "/dev/drbd$owner";
}

sub activate_volume { set_role('primary', shift->path(@_)) }
sub deactivate_volume { set_role('secondary', shift->path(@_)) }

1;
