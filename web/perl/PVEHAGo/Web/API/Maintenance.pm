package PVEHAGo::Web::API::Maintenance;

# The routes for "ha-manager crm-command node-maintenance".

use strict;
use warnings;

use PVE::JSONSchema qw(get_standard_option);

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route directory required optional upid existing_node);

use base qw(PVE::RESTHandler);

my $DEFAULT_TIMEOUT = 3600;

__PACKAGE__->register_method(route(
    name => 'index',
    method => 'GET',
    path => '',
    description => 'List the nodes with their maintenance state.',
    returns => directory(
        'node',
        node => required(string => 'The name of the node.'),
        state => required(string => 'Its state, as the master sees it.'),
        maintenance_requested => required(boolean => 'Whether maintenance is requested.'),
        active_services => required(integer => 'The number of resources that keep it busy.'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('status', {})->{nodes} },
));

__PACKAGE__->register_method(route(
    name => 'enable',
    method => 'POST',
    path => '{node}',
    description => 'Put a node into maintenance, in a task that ends when its resources have left.'
        . ' The request stays active if the task is stopped or times out.',
    parameters => {
        node => get_standard_option('pve-node'),
        timeout => optional(integer => 'The seconds after which the task stops waiting.',
            minimum => 1, maximum => 86400, default => $DEFAULT_TIMEOUT),
    },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        my $node = existing_node($param->{node});
        my $options = { wait => 1, timeout => $param->{timeout} // $DEFAULT_TIMEOUT };
        return PVEHAGo::Web::Command::task('hamaintenance', $node,
            'crm-command node-maintenance enable', $options, $node);
    },
));

__PACKAGE__->register_method(route(
    name => 'disable',
    method => 'DELETE',
    path => '{node}',
    description => 'Take a node out of maintenance.',
    parameters => { node => get_standard_option('pve-node') },
    returns => { type => 'null' },
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::run('crm-command node-maintenance disable', {}, $param->{node});
    },
));

1;
