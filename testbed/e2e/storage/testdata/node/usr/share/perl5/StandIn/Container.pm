package StandIn::Container;

# Starts and stops a container through its unit, as LXC.pm of pve-container 6.1.10 does. The unit
# and its monitor are those of testbed/e2e/bed.

use strict;
use warnings;

use base qw(StandIn::Guest);

use File::Path qw(make_path);
use Time::HiRes qw(sleep);

use PVE::Storage;
use PVE::Tools;

sub directory { return 'lxc' }
sub program { return '/usr/sbin/pct' }
sub lock_file { return "/run/lock/lxc/pve-config-$_[0]->{id}.lock" }

sub runs {
    my ($self) = @_;
    return PVE::Tools::file_get_contents('/proc/net/unix') =~ m! \@/var/lib/lxc/$self->{id}/command$!m;
}

sub processes {
    my ($self) = @_;
    return split(' ', eval { PVE::Tools::file_get_contents("/sys/fs/cgroup/lxc/$self->{id}/cgroup.procs") } // '');
}

sub start {
    my ($self) = @_;

    my $config = $self->config();
    my $storages = PVE::Storage::config();
    my ($volume) = $self->volumes_of($config);
    PVE::Storage::activate_volumes($storages, [$volume]);
    my $root = PVE::Storage::map_volume($storages, $volume) // scalar(PVE::Storage::path($storages, $volume));
    my ($bridge) = $config->{net0} =~ m/\bbridge=([^,]+)/;
    make_path("/var/lib/lxc/$self->{id}/rootfs");
    PVE::Tools::file_set_contents("/var/lib/lxc/$self->{id}/config", "$root $bridge\n");
    PVE::Tools::run_command([qw(systemctl start), "pve-container\@$self->{id}"]);
    for (1 .. 600) {
        return if $self->processes();
        sleep(0.2);
    }
    die "startup for container '$self->{id}' failed\n";
}

sub stop {
    my ($self, $signal, $timeout) = @_;

    kill($signal, $self->processes());
    $self->await_end($timeout) or die "container did not stop\n";
    $self->deactivate_volumes($self->config());
}

1;
