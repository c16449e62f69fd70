package PVEHAGo::Web::Priority;

# Lets changes pass the reads that occupy the workers of pvedaemon.
#
# A worker that runs a read, or waits for a slot, accepts no connection. A worker that is free accepts all
# that are waiting, and serves one after the other. So a change can be stuck behind reads where no code in
# pvedaemon sees it. pveproxy therefore announces the change with a file before it passes it on, and
# pvedaemon removes a file when a change arrives. No read begins while there is such a file.

use strict;
use warnings;

use List::Util qw(max);
use Time::HiRes qw(CLOCK_MONOTONIC clock_gettime);

use PVE::INotify;

# It belongs to the user of pveproxy. The name of a file is its time and the PID of its author.
my $DIRECTORY = '/run/pve-ha-go-web/announced';

# The seconds after which an announced request is taken to be lost, for example in a restart of pvedaemon.
my $LOST = 5;

# True while a route with priority runs.
our $CURRENT = 0;

my sub now { return clock_gettime(CLOCK_MONOTONIC) }

# Returns the files of the requests that are under way, as pairs of path and age, the oldest first.
my sub announcements {
    opendir(my $directory, $DIRECTORY) or return;
    my @all = map { /\A(([0-9]+\.[0-9]+)-[0-9]+)\z/ ? ["$DIRECTORY/$1", now() - $2] : () } readdir($directory);
    unlink(map { $_->[0] } grep { $_->[1] > $LOST } @all);
    my @pending = sort { $b->[1] <=> $a->[1] } grep { $_->[1] <= $LOST } @all;
    return @pending;
}

# If this fails, the request still gets its answer, only later.
my sub announce {
    open(my $file, '>', sprintf('%s/%.6f-%d', $DIRECTORY, now(), $$)) or return;
    close($file);
    return;
}

my sub arrive {
    for my $announcement (announcements()) {
        return if unlink($announcement->[0]); # Another worker may be faster.
    }
    return;
}

# Returns the seconds for which the oldest announced request has been waiting, or undef if there is none.
sub longest_wait {
    return max(map { $_->[1] } announcements());
}

# Chooses the node that answers a route. Both daemons call this, after they have checked the permissions.
my sub on_request {
    my ($rpcenv, $proxyto, $param) = @_;

    my $node = $proxyto ? $param->{$proxyto} : 'localhost';
    my $is_local = $node eq 'localhost' || $node eq PVE::INotify::nodename();
    return $node if !$is_local || $rpcenv->{type} eq 'cli';
    if ($> == 0) {
        arrive();
    } else {
        announce();
    }
    return $node;
}

# Takes the definition of a protected route, and returns it with priority. Its commands need no slot.
sub grant {
    my ($route) = @_;

    my $code = $route->{code};
    return {
        %$route,
        proxyto_callback => \&on_request,
        code => sub {
            local $CURRENT = 1;
            return $code->(@_);
        },
    };
}

1;
