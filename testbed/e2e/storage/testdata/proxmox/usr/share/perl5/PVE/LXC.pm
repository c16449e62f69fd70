package PVE::LXC;

# What guest-action uses of LXC.pm and LXC/Config.pm in pve-container 6.1.10.

use strict;
use warnings;

use StandIn::Container;

sub check_running { return StandIn::Container->new($_[0])->runs() }

sub PVE::LXC::Config::get_vm_volumes { return [StandIn::Container->volumes_of($_[1])] }

sub PVE::LXC::Config::lock_config {
    my ($class, $id, $code) = @_;
    return StandIn::Container->new($id)->locked($code);
}

sub PVE::LXC::Config::load_config {
    my ($class, $id, $node) = @_;
    return StandIn::Container->new($id)->config($node);
}

1;
