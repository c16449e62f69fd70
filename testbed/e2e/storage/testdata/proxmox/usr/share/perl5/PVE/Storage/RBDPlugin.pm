package PVE::Storage::RBDPlugin;

# A pool of the Ceph that Proxmox VE manages: RBDPlugin.pm of pve-storage 9.1.7, and RADOS.pm of
# librados2-perl 1.1.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

use PVE::RPCEnvironment;
use PVE::Tools;

my $CONFIG = '/etc/pve/ceph.conf';

# The original has librados loaded before its timeout begins. This one starts the program rados, which
# can take more than the whole timeout on the node that is an emulated machine. It gets these further seconds.
my $EMULATED_LOAD_TIME = 30;

# Only the emulated machine has its own kernel.
my sub has_kernel_client { return -d '/sys/bus/rbd' }

my sub keyring { return "/etc/pve/priv/ceph/$_[0].keyring" }

my sub client {
    my ($program, $id, $storage) = @_;
    return ($program, '-p', $storage->{pool}, '-c', $CONFIG, '--keyring', keyring($id));
}

# It needs the environment of the API, and opens a new session with the monitors each time.
sub status {
    my ($class, $id, $storage) = @_;

    PVE::RPCEnvironment::get();
    my $timeout = PVE::RPCEnvironment->is_worker() ? 60 : 5;
    $timeout += $EMULATED_LOAD_TIME if has_kernel_client();
    eval { PVE::Tools::run_command([client('rados', $id, $storage), 'df'], timeout => $timeout, outfunc => sub { }) };
    die "got timeout\n" if $@ =~ m/got timeout/;
    die "rados_connect failed - $@" if $@;
    return (2, 1, 1, 1);
}

my sub device {
    my ($storage, $name) = @_;
    return "/dev/rbd/$storage->{pool}/$name";
}

# A container has no kernel client. It uses librbd instead, so that it can take over a VM.
my sub uses_kernel { return $_[0]->{krbd} && has_kernel_client() }

# The link is the work of udev in the original.
sub map_volume {
    my ($class, $id, $storage, $name) = @_;

    my $link = device($storage, $name);
    return $link if -b $link;
    my $device;
    PVE::Tools::run_command([client('rbd', $id, $storage), qw(map -o noudev), $name], outfunc => sub { $device = $_[0] });
    mkdir($_) for '/dev/rbd', "/dev/rbd/$storage->{pool}";
    symlink($device, $link) or die "$link: $!\n";
    return $link;
}

sub activate_volume {
    my ($class, $id, $storage, $name) = @_;
    $class->map_volume($id, $storage, $name) if uses_kernel($storage);
}

sub deactivate_volume {
    my ($class, $id, $storage, $name) = @_;

    my $link = device($storage, $name);
    return if !-b $link;
    PVE::Tools::run_command([client('rbd', $id, $storage), qw(unmap -o noudev), readlink($link)]);
    unlink($link);
}

sub path {
    my ($class, $id, $storage, $name) = @_;

    return device($storage, $name) if uses_kernel($storage);
    return "rbd:$storage->{pool}/$name:conf=$CONFIG:id=admin:keyring=" . keyring($id);
}

sub qemu_blockdev_options {
    my ($class, $id, $storage, $name) = @_;

    return { driver => 'host_device', filename => device($storage, $name) } if uses_kernel($storage);
    return { driver => 'rbd', pool => $storage->{pool}, image => $name, conf => $CONFIG, user => 'admin' };
}

1;
