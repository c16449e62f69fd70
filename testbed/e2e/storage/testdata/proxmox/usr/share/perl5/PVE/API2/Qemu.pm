package PVE::API2::Qemu;

# The methods of API2/Qemu.pm in qemu-server 9.2.6 that the HA stack calls.

use strict;
use warnings;

use PVE::QemuServer;
use StandIn::VM;

sub vm_start {
    my ($class, $param) = @_;

    my $vm = StandIn::VM->new($param->{vmid});
    return $vm->task('qmstart', sub { $vm->start() });
}

sub vm_shutdown {
    my ($class, $param) = @_;

    my $vm = StandIn::VM->new($param->{vmid});
    return $vm->task('qmshutdown', sub { $vm->stop('system_powerdown', $param->{timeout}) });
}

sub vm_stop {
    my ($class, $param) = @_;

    my $vm = StandIn::VM->new($param->{vmid});
    return $vm->task('qmstop', sub { $vm->stop('quit', 60) });
}

sub vm_resume {
    my ($class, $param) = @_;

    my $vm = StandIn::VM->new($param->{vmid});
    return $vm->task('qmresume', sub { $vm->monitor('cont') });
}

sub migrate_vm {
    my ($class, $param) = @_;

    my $vm = StandIn::VM->new($param->{vmid});
    die "can't migrate running VM without --online\n" if $vm->runs() && !$param->{online};
    return $vm->task('qmigrate', sub { $vm->migrate($param->{target}) });
}

1;
