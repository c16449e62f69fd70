package StandIn::Guest;

# What VMs and containers have in common: AbstractConfig.pm and AbstractMigrate.pm of
# pve-guest-common 6.0.2. It works with the real modules of Proxmox VE as with their stand-ins.

use strict;
use warnings;

use File::Basename qw(dirname);
use File::Path qw(make_path);
use Time::HiRes qw(sleep time);

use PVE::Cluster;
use PVE::DataCenterConfig;
use PVE::INotify;
use PVE::RPCEnvironment;
use PVE::SSHInfo;
use PVE::Storage;
use PVE::Tools;

sub new {
    my ($class, $id) = @_;
    return bless({ id => $id }, $class);
}

sub config_file {
    my ($self, $node) = @_;

    $node //= PVE::INotify::nodename();
    return "/etc/pve/nodes/$node/" . $self->directory() . "/$self->{id}.conf";
}

sub config {
    my ($self, $node) = @_;

    my $name = $self->config_file($node);
    die "Configuration file '$name' does not exist\n" if !-e $name;
    return { PVE::Tools::file_get_contents($name) =~ m/^(\w+): *(.*)$/mg };
}

# Sets the lock in the configuration, or removes it.
sub set_lock {
    my ($self, $lock) = @_;

    my $others = PVE::Tools::file_get_contents($self->config_file()) =~ s/^lock:.*\n//mr;
    PVE::Tools::file_set_contents($self->config_file(), ($lock ? "lock: $lock\n" : '') . $others);
}

sub volumes_of {
    my ($class, $config) = @_;
    return map { $config->{$_} =~ s/,.*//r } grep { $config->{$_} } qw(rootfs scsi0 tpmstate0);
}

# Runs the code with the flock that every change of the guest needs.
sub locked {
    my ($self, $code, $timeout) = @_;

    make_path(dirname($self->lock_file()));
    PVE::Tools::lock_file($self->lock_file(), $timeout // 10, $code);
    die $@ if $@;
}

# Starts a task that has the flock, and returns its ID.
sub task {
    my ($self, $type, $code) = @_;

    PVE::Cluster::check_cfs_quorum();
    my $unless_locked = sub {
        my $lock = $self->config()->{lock};
        die "guest is locked ($lock)\n" if $lock;
        $code->();
    };
    return PVE::RPCEnvironment::get()->fork_worker($type, $self->{id}, 'root@pam', sub { $self->locked($unless_locked) });
}

# Returns whether the guest has ended in time.
sub await_end {
    my ($self, $seconds) = @_;

    for (my $deadline = time() + $seconds; $self->runs(); sleep(0.2)) {
        return 0 if time() > $deadline;
    }
    return 1;
}

sub deactivate_volumes {
    my ($self, $config) = @_;
    PVE::Storage::deactivate_volumes(PVE::Storage::config(), [$self->volumes_of($config)]);
}

# Every migration needs ssh, also that of a stopped guest on a shared storage. Local disks are not
# copied here.
sub migrate {
    my ($self, $target) = @_;

    my $network = PVE::Cluster::cfs_read_file('datacenter.cfg')->{migration}->{network};
    my $peer = PVE::SSHInfo::get_ssh_info($target, $network);
    my $remote = sub { PVE::Tools::run_command([PVE::SSHInfo::ssh_info_to_command($peer)->@*, @_]) };
    my $config = $self->config();
    my $storages = PVE::Storage::config();
    my @used = map { (PVE::Storage::parse_volume_id($_))[0] } $self->volumes_of($config);
    PVE::Storage::activate_storage($storages, $_) for @used;
    eval { $remote->('/bin/true') };
    die "migration aborted: Can't connect to destination address using public key\n" if $@;
    die "migration aborted: local disks\n" if grep { !$storages->{ids}->{$_}->{shared} } @used;

    $self->set_lock('migrate');
    my $live = $self->runs();
    eval { $live ? $self->transfer($remote, $peer->{ip}) : $self->deactivate_volumes($config) };
    if (my $error = $@) {
        $self->set_lock('');
        die "migration aborted: $error";
    }
    rename($self->config_file(), $self->config_file($target)) or die "Failed to move config to node '$target': $!\n";
    $self->switch_over($remote, $config) if $live;
    $remote->($self->program(), 'unlock', $self->{id});
}

1;
