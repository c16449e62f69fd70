package PVEHAGo::Web::API::Fence;

# The routes for "ha-manager fence".

use strict;
use warnings;

use PVE::Exception qw(raise_param_exc);
use PVE::JSONSchema qw(get_standard_option);
use PVE::RPCEnvironment;

use PVEHAGo::Web::API::Drain;
use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route required optional list object outcome upid existing_node);

use base qw(PVE::RESTHandler);

my %CONFIRM = (confirm => required(string => 'The name of the node again, as a safeguard.'));

my %DRILL = (
    node => get_standard_option('pve-node'),
    device => optional(string => 'Prove only this device.', pattern => '[a-zA-Z0-9_-]+'),
);

my sub confirmed_node {
    my ($param) = @_;

    my $node = $param->{node};
    raise_param_exc({ confirm => "value must be the name of the node, '$node'" }) if $param->{confirm} ne $node;
    return $node;
}

__PACKAGE__->register_method(route(
    name => 'status',
    method => 'GET',
    path => '',
    description => 'Show how each node would be fenced, and how soon.',
    returns => object(
        mode => required(string => 'The fencing mode of datacenter.cfg.'),
        nodes => list('The nodes.', object(
            node => required(string => 'The name of the node.'),
            online => required(boolean => 'Whether it is a member of the cluster.'),
            proof => required(string => 'How it would be fenced.'),
            seconds => required(integer => 'The time from its failure until recovery begins.'),
            devices => list('Its fence devices, by priority.', 'string'),
        )),
        connections => list('The state of each device of each node, and the time of its drill.', 'object', optional => 1),
        notes => list('What limits fencing in the whole cluster.', 'string'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('fence status', {}) },
));

__PACKAGE__->register_method(route(
    name => 'preview',
    method => 'GET',
    path => '{node}/confirm',
    description => 'Show the effect of confirming that a node is off. Nothing is changed.',
    priority => 1, # the dialog cannot be submitted without it
    parameters => { node => get_standard_option('pve-node') },
    returns => object(
        node => required(string => 'The name of the node.'),
        recovered => list('The resources that would be recovered, with their states.', 'object'),
        staying => list('The resources that would stay, with the reasons.', 'object'),
        warnings => list('What the administrator has to know before confirming.', 'string'),
        not_yet => optional(string => 'Why a confirmation would be refused at the moment.'),
    ),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('fence confirm', { 'dry-run' => 1 }, $param->{node});
    },
));

__PACKAGE__->register_method(route(
    name => 'confirm',
    method => 'POST',
    path => '{node}/confirm',
    description => 'Confirm that a lost node is powered off, so that its guests are recovered.'
        . ' If the node is not off, guests run twice and destroy their disks.',
    parameters => { node => get_standard_option('pve-node'), %CONFIRM },
    returns => object(
        outcome()->{properties}->%*,
        upid => optional(string => 'The task that records the confirmation. It is absent if its log cannot be written.'),
    ),
    code => sub {
        my ($param) = @_;

        my $node = confirmed_node($param);
        my $change = sub { return PVEHAGo::Web::Command::json('fence confirm', { yes => 1 }, $node) };
        my $answer = PVEHAGo::Web::Command::recorded('hafenceconfirm', $node, $change);
        my $rpcenv = PVE::RPCEnvironment::get();
        $rpcenv->log_cluster_msg('notice', $rpcenv->get_user(), "confirmed that node '$node' is off");
        return $answer;
    },
));

__PACKAGE__->register_method(route(
    name => 'drill_plan',
    method => 'GET',
    path => '{node}/drill',
    description => 'Show the steps of a fence drill, and what blocks it. Nothing is changed, and no device is asked.',
    parameters => { %DRILL, 'switch-off' => optional(boolean => 'Plan the drill that uses the device.') },
    returns => object(
        node => required(string => 'The name of the node.'),
        devices => list('The devices that would be proven.', 'string'),
        steps => list('What would happen.', 'string'),
        warnings => list('What the administrator has to know before the drill.', 'string'),
        blockers => list('Why the drill would be refused.', 'string'),
    ),
    code => sub {
        my ($param) = @_;

        my $node = existing_node(delete $param->{node});
        return PVEHAGo::Web::Command::json('fence drill', { %$param, 'dry-run' => 1 }, $node);
    },
));

__PACKAGE__->register_method(route(
    name => 'drill',
    method => 'POST',
    path => '{node}/drill',
    description => 'Prove the wiring of the BMC of a drained node: the node powers itself off, and its BMC powers it on.'
        . ' Call this on another node. If the task is stopped, the node may stay off.',
    privileges => [@PVEHAGo::Web::API::Drain::PRIVILEGES, 'Sys.PowerMgmt'],
    parameters => { %DRILL, %CONFIRM },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        my $node = existing_node(confirmed_node($param));
        my $options = { device => $param->{device}, yes => 1 };
        return PVEHAGo::Web::Command::task('hafencedrill', $node, 'fence drill', $options, $node);
    },
));

__PACKAGE__->register_method(route(
    name => 'switch_off_drill',
    method => 'POST',
    path => '{node}/drill/switch-off',
    root_only => 1,
    description => 'Prove the wiring of an outlet or sbd by using it on a drained node.'
        . ' If the device is wired to another machine, that one is switched off.',
    parameters => { %DRILL, %CONFIRM },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        my $node = existing_node(confirmed_node($param));
        my $options = { device => $param->{device}, 'switch-off' => 1, yes => 1 };
        return PVEHAGo::Web::Command::task('hafencedrill', $node, 'fence drill', $options, $node);
    },
));

1;
