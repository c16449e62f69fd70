package PVE::API2::LXC::Status;

use strict;
use warnings;

use StandIn::Container;

sub vm_start {
    my ($class, $param) = @_;

    my $container = StandIn::Container->new($param->{vmid});
    die "CT $param->{vmid} already running\n" if $container->runs();
    return $container->task('vzstart', sub { $container->start() });
}

my sub stop {
    my ($id, $type, $signal, $timeout) = @_;

    my $container = StandIn::Container->new($id);
    die "CT $id not running\n" if !$container->runs();
    return $container->task($type, sub { $container->stop($signal, $timeout) });
}

sub vm_shutdown {
    my ($class, $param) = @_;
    return stop($param->{vmid}, 'vzshutdown', 'TERM', $param->{timeout});
}

sub vm_stop {
    my ($class, $param) = @_;
    return stop($param->{vmid}, 'vzstop', 'KILL', 60);
}

1;
