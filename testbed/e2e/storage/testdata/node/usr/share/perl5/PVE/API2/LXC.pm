package PVE::API2::LXC;

use strict;
use warnings;

use PVE::LXC;
use StandIn::Container;

sub migrate_vm {
    my ($class, $param) = @_;

    my $container = StandIn::Container->new($param->{vmid});
    die "can't migrate running container without --online or --restart\n" if $container->runs();
    return $container->task('vzmigrate', sub { $container->migrate($param->{target}) });
}

1;
