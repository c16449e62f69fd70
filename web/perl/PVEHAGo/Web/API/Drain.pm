package PVEHAGo::Web::API::Drain;

# The routes for "ha-manager node drain" and "node return".

use strict;
use warnings;

use PVE::JSONSchema qw(get_standard_option);

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route required optional list object upid existing_node);
use PVEHAGo::Web::RunTask;

use base qw(PVE::RESTHandler);

# A drain does what Proxmox VE's routes for maintenance, "migrateall" and "stopall" do.
our @PRIVILEGES = qw(Sys.Console VM.Migrate VM.PowerMgmt);

# The options that also apply to the way back.
our %MOVE_OPTIONS = (
    restart => optional(string => 'The VMs that are moved with a shutdown instead of live, separated by commas.'),
    'with-local-disks' => optional(boolean => 'Allow moves that copy local disks.'),
    accept => optional(string => 'The names of the objections that are overruled for this run, separated by commas.'),
);

our %PLAN_OPTIONS = (
    %MOVE_OPTIONS,
    stop => optional(string => 'The guests that are shut down instead of being moved, separated by commas.'),
);

our %TIMEOUT = (
    timeout => optional(integer => 'The seconds without progress after which the run halts.',
        minimum => 10, maximum => 86400),
);

sub plan_schema {
    return object(plan => object(
        possible => required(boolean => 'Whether nothing blocks the plan.'),
        nodes => list('The nodes in their order, with their guests, blockers and risks.', 'object'),
        offline => list('The nodes that are left out.', 'string'),
    ));
}

__PACKAGE__->register_method(route(
    name => 'run',
    method => 'GET',
    path => '',
    description => 'Show the current or the last drain, or reboot of the cluster.',
    returns => object(
        run => optional(object => 'Its state; absent if there has never been one.'),
        steps => list('Its latest progress, the oldest first.', object(
            time => required(integer => 'The time, in seconds since 1970.'),
            text => required(string => 'What has happened.'),
        )),
    ),
    code => sub { return PVEHAGo::Web::Command::json('cluster reboot', { status => 1 }) },
));

__PACKAGE__->register_method(route(
    name => 'plan',
    method => 'GET',
    path => '{node}',
    description => 'Show where the guests of a node would go, and what blocks its drain. Nothing is changed.',
    parameters => { %PLAN_OPTIONS, node => get_standard_option('pve-node') },
    returns => plan_schema(),
    code => sub {
        my ($param) = @_;

        my $node = existing_node(delete $param->{node});
        return PVEHAGo::Web::Command::json('node drain', { %$param, 'dry-run' => 1 }, $node);
    },
));

__PACKAGE__->register_method(route(
    name => 'drain',
    method => 'POST',
    path => '{node}',
    description => 'Move all running guests off a node, or continue a drain that has halted.'
        . ' The task succeeds when the node may be switched off. Stopping it halts the drain.',
    privileges => \@PRIVILEGES,
    parameters => { %PLAN_OPTIONS, %TIMEOUT, node => get_standard_option('pve-node') },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        my $node = existing_node(delete $param->{node});
        return PVEHAGo::Web::RunTask::start('hadrain', $node, 'node drain', $param, $node);
    },
));

__PACKAGE__->register_method(route(
    name => 'return',
    method => 'DELETE',
    path => '{node}',
    description => 'Undo the drain of a node, and bring its guests back.',
    privileges => \@PRIVILEGES,
    parameters => {
        %MOVE_OPTIONS,
        %TIMEOUT,
        node => get_standard_option('pve-node'),
        forget => optional(boolean => 'End the drain, or a reboot of the cluster, without the return of the node.'),
    },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        # The node of a run may have been removed from the cluster since.
        my $node = delete $param->{node};
        existing_node($node) if !$param->{forget};
        return PVEHAGo::Web::RunTask::start('hareturn', $node, 'node return', $param, $node);
    },
));

1;
