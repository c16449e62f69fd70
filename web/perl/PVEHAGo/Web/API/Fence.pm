package PVEHAGo::Web::API::Fence;

# The routes for "ha-manager fence".

use strict;
use warnings;

use PVE::Exception qw(raise_param_exc);
use PVE::JSONSchema qw(get_standard_option);
use PVE::RPCEnvironment;

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route required optional list object outcome);

use base qw(PVE::RESTHandler);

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
    parameters => {
        node => get_standard_option('pve-node'),
        confirm => required(string => 'The name of the node again, as a safeguard.'),
    },
    returns => object(
        outcome()->{properties}->%*,
        upid => optional(string => 'The task that records the confirmation. It is absent if its log cannot be written.'),
    ),
    code => sub {
        my ($param) = @_;

        raise_param_exc({ confirm => "value must be the name of the node, '$param->{node}'" })
            if $param->{confirm} ne $param->{node};
        my $node = $param->{node};
        my $change = sub { return PVEHAGo::Web::Command::json('fence confirm', { yes => 1 }, $node) };
        my $answer = PVEHAGo::Web::Command::recorded('hafenceconfirm', $node, $change);
        my $rpcenv = PVE::RPCEnvironment::get();
        $rpcenv->log_cluster_msg('notice', $rpcenv->get_user(), "confirmed that node '$node' is off");
        return $answer;
    },
));

1;
