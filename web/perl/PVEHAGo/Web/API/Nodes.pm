package PVEHAGo::Web::API::Nodes;

# The routes that one particular node has to answer. pveproxy passes them on to that node.

use strict;
use warnings;

use PVE::Cluster;
use PVE::Exception qw(raise_param_exc);
use PVE::JSONSchema qw(get_standard_option);

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route index_route directory required optional list object upid existing_node);

use base qw(PVE::RESTHandler);

my %NODE = (node => get_standard_option('pve-node'));

my %PROTECTION = object(
    state => required(string => 'The answer: protected, partial, unprotected, unknown or unused.'),
    not_examined => list('The evidence that is missing.', object(
        text => required(string => 'What was not examined.'),
        check => optional(string => 'The check that reports it.'),
        accepted => optional(boolean => 'Whether the administrator vouches for it.'),
    ), optional => 1),
    away => list('The nodes that are offline or in maintenance.', 'string', optional => 1),
)->%*;

sub doctor_schema {
    return object(
        node => required(string => 'The node that has answered.'),
        result => required(string => "The worst severity, or 'healthy' if there are only notes."),
        protection => optional(object => 'Whether the HA guests are protected, and the next thing to do.', %PROTECTION),
        findings => list('The findings, the most severe first.', object(
            check => required(string => 'The name of the check.'),
            severity => required(string => 'The severity.', enum => [qw(critical warning unknown note)]),
            text => required(string => 'What is wrong.'),
            advice => required(string => 'What to do.'),
            accepted => optional(string => 'The reason for which the warning was accepted.'),
            subjects => list('If it can be accepted: the subjects of its risk.', 'string', optional => 1),
        )),
    );
}

__PACKAGE__->register_method(route(
    name => 'index',
    method => 'GET',
    path => '',
    description => 'List the nodes.',
    returns => directory('node', %NODE),
    code => sub { return [map { { node => $_ } } sort(PVE::Cluster::get_nodelist()->@*)] },
));

__PACKAGE__->register_method(index_route(
    name => 'node_index',
    path => '{node}',
    parameters => {%NODE},
    names => [qw(doctor drill watchdog)],
));

__PACKAGE__->register_method(route(
    name => 'doctor',
    method => 'GET',
    path => '{node}/doctor',
    proxyto => 'node',
    description => 'Check the cluster, as this node sees it.',
    parameters => {%NODE},
    returns => doctor_schema(),
    code => sub { return PVEHAGo::Web::Command::json('doctor', {}) },
));

__PACKAGE__->register_method(route(
    name => 'watchdog',
    method => 'GET',
    path => '{node}/watchdog',
    proxyto => 'node',
    description => 'Show the watchdog device of this node, and the results of its drills.',
    parameters => {%NODE},
    returns => object(
        device => optional(object => 'The driver and its timeouts; absent if watchdog-mux does not report them.'),
        drills => list('The drills, the oldest first.', 'object'),
        gaps => optional(object => 'The longest gaps between lock refreshes and watchdog updates, by daemon.'),
        near_misses => list('The gaps that reached half of the client timeout.', 'object', optional => 1),
        unplanned_boots => list('The boots that no shutdown preceded.', 'object', optional => 1),
        fast_profile => optional(object => 'Whether the fast profile would have reset this node.'),
        no_forecast => optional(string => 'Why fast_profile is absent.'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('watchdog status', {}) },
));

__PACKAGE__->register_method(route(
    name => 'drill',
    method => 'POST',
    path => '{node}/drill',
    proxyto => 'node',
    description => 'Let the watchdog reset this node without a shutdown, and measure how long that takes.'
        . ' The task fails if guests run there, or if the cluster needs the node.',
    privileges => [qw(Sys.Console Sys.PowerMgmt)],
    parameters => { %NODE, confirm => required(string => 'The name of the node again, as a safeguard.') },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        # "localhost" would be whichever node the client happens to talk to.
        my $node = existing_node($param->{node});
        raise_param_exc({ confirm => "value must be the name of the node, '$node'" }) if $param->{confirm} ne $node;
        return PVEHAGo::Web::Command::task('hadrill', $node, 'watchdog drill', { yes => 1 });
    },
));

1;
