package PVE::QemuServer;

# What guest-action uses of QemuServer.pm, QemuServer/Helpers.pm and QemuConfig.pm in qemu-server 9.2.6.

use strict;
use warnings;

use StandIn::VM;

sub get_vm_volumes { return [StandIn::VM->volumes_of($_[0])] }

sub PVE::QemuServer::Helpers::vm_running_locally { return StandIn::VM->new($_[0])->runs() }

sub PVE::QemuConfig::lock_config {
    my ($class, $id, $code) = @_;
    return StandIn::VM->new($id)->locked($code);
}

sub PVE::QemuConfig::load_config {
    my ($class, $id, $node) = @_;
    return StandIn::VM->new($id)->config($node);
}

1;
