package PVEHAGo::Web::API::Cluster;

# The routes for "ha-manager cluster".

use strict;
use warnings;

use PVE::Exception qw(raise_perm_exc);
use PVE::RPCEnvironment;

use PVEHAGo::Web::API::Drain;
use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route index_route required optional list object upid existing_node);
use PVEHAGo::Web::RunTask;

use base qw(PVE::RESTHandler);

my @DRAIN_PRIVILEGES = @PVEHAGo::Web::API::Drain::PRIVILEGES;
my %MOVE_OPTIONS = %PVEHAGo::Web::API::Drain::MOVE_OPTIONS;
my %PLAN_OPTIONS = %PVEHAGo::Web::API::Drain::PLAN_OPTIONS;
my %TIMEOUT = %PVEHAGo::Web::API::Drain::TIMEOUT;

my %NODES = (
    nodes => optional(string => 'The nodes in their order, separated by commas. The default is all'
        . ' that are online. If the node that answers is among them, it comes last.'),
);

my %PACE = (
    step => optional(boolean => 'Halt after each node, until the run is resumed.'),
    settle => optional(integer => 'The seconds for which the first node has to run guests before the second goes down.',
        minimum => 0, maximum => 86400),
);

my %UPGRADE = (upgrade => optional(boolean => 'Install the updates of each node. Only root@pam may set it.'));

my %NODE_WAIT = (
    'node-wait' => optional(integer => 'The seconds for which the start waits for all nodes and their storage.',
        minimum => 0, maximum => 86400),
);

my %SHUTDOWN_OPTIONS = (
    %NODE_WAIT,
    timeout => optional(integer => 'The seconds after which the nodes have to be safe to switch off.'
        . ' Guests that are too slow are stopped by force.', minimum => 30, maximum => 86400),
    'start-at-boot' => optional(boolean => 'Start the guests again once most nodes have booted.'),
);

my sub check_nodes {
    my ($param) = @_;
    existing_node($_, 'nodes') for ($param->{nodes} // '') =~ /[^\s,;]+/g;
    return;
}

# Proxmox VE opens the shell that installs updates only for root@pam, and not for its tokens.
my sub check_upgrade {
    raise_perm_exc('only root@pam may install updates') if PVE::RPCEnvironment::get()->get_user() ne 'root@pam';
    return;
}

my sub is_upgrade_under_way {
    my $run = PVEHAGo::Web::Command::json('cluster reboot', { status => 1 })->{run} // return 0;
    return $run->{upgrade} && ($run->{state} eq 'running' || $run->{state} eq 'halted');
}

__PACKAGE__->register_method(index_route(names => [qw(reboot shutdown start)]));

__PACKAGE__->register_method(route(
    name => 'reboot_plan',
    method => 'GET',
    path => 'reboot',
    description => 'Show the plan for a reboot of the cluster. Nothing is changed. Each node takes some'
        . ' seconds, so ask for one at a time in a large cluster.',
    parameters => {
        %PLAN_OPTIONS,
        %NODES,
        %UPGRADE,
        refresh => optional(boolean => 'For an upgrade, the nodes fetch their package lists first.', default => 1),
    },
    returns => PVEHAGo::Web::API::Drain::plan_schema(),
    code => sub {
        my ($param) = @_;

        check_upgrade() if $param->{upgrade};
        check_nodes($param);
        return PVEHAGo::Web::Command::json('cluster reboot', { %$param, 'dry-run' => 1 });
    },
));

__PACKAGE__->register_method(route(
    name => 'reboot',
    method => 'POST',
    path => 'reboot',
    description => 'Drain, reboot and return each node in turn. The task ends at the latest when its own'
        . ' node reboots, and then has a warning. Stopping it halts the run.',
    privileges => [@DRAIN_PRIVILEGES, 'Sys.PowerMgmt'],
    parameters => { %PLAN_OPTIONS, %TIMEOUT, %NODES, %PACE, %UPGRADE },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        check_upgrade() if $param->{upgrade};
        check_nodes($param);
        return PVEHAGo::Web::RunTask::start('hareboot', undef, 'cluster reboot', $param);
    },
));

__PACKAGE__->register_method(route(
    name => 'resume',
    method => 'PUT',
    path => 'reboot',
    description => 'Continue a reboot of the cluster that has halted. One that installs updates needs root@pam.',
    privileges => [@DRAIN_PRIVILEGES, 'Sys.PowerMgmt'],
    parameters => { %PLAN_OPTIONS, %TIMEOUT, %PACE },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        check_upgrade() if is_upgrade_under_way();
        return PVEHAGo::Web::RunTask::start('hareboot', undef, 'cluster reboot', { %$param, resume => 1 });
    },
));

__PACKAGE__->register_method(route(
    name => 'cancel',
    method => 'DELETE',
    path => 'reboot',
    description => 'Let the running migrations or the reboot end, return the current node, and reboot no other.',
    privileges => \@DRAIN_PRIVILEGES,
    parameters => { %MOVE_OPTIONS, %TIMEOUT },
    returns => upid(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::RunTask::start('harebootcancel', undef, 'cluster reboot', { %$param, cancel => 1 });
    },
));

__PACKAGE__->register_method(route(
    name => 'halt',
    method => 'POST',
    path => 'reboot/halt',
    description => 'Halt the current drain, or reboot of the cluster, before its next step. The task ends when it has halted.',
    privileges => \@DRAIN_PRIVILEGES,
    returns => upid(),
    code => sub { return PVEHAGo::Web::Command::task('hahalt', undef, 'cluster reboot', { halt => 1 }) },
));

__PACKAGE__->register_method(route(
    name => 'shutdown_plan',
    method => 'GET',
    path => 'shutdown',
    description => 'List the guests in the order in which a shutdown would stop them. Nothing is changed.',
    parameters => {%SHUTDOWN_OPTIONS},
    returns => object(
        stops => list('The guests, each with its step and the seconds until it is stopped by force.', 'object'),
        not_under_ha => list('The guests that are left to the shutdown of their nodes.', 'string'),
        notes => list('What would not be stopped, and why.', 'string'),
    ),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('cluster shutdown', { %$param, 'dry-run' => 1 });
    },
));

__PACKAGE__->register_method(route(
    name => 'shutdown',
    method => 'POST',
    path => 'shutdown',
    description => 'Stop all HA guests in reverse start order, and disarm HA. The task succeeds when the'
        . ' nodes can be switched off. Stopping it does not stop the shutdown.',
    privileges => [qw(Sys.Console Sys.PowerMgmt)],
    parameters => {%SHUTDOWN_OPTIONS},
    returns => upid(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::task('hashutdown', undef, 'cluster shutdown', $param);
    },
));

__PACKAGE__->register_method(route(
    name => 'start',
    method => 'POST',
    path => 'start',
    description => 'Undo a shutdown: wait for quorum, nodes and storage, arm HA, and start the guests in their order.',
    parameters => {%NODE_WAIT},
    returns => upid(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::task('haclusterstart', undef, 'cluster start', $param);
    },
));

1;
