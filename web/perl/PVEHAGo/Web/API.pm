package PVEHAGo::Web::API;

# The root of the routes below /cluster/ha/pve-ha-go, and the routes that only report.

use strict;
use warnings;

use PVE::JSONSchema qw(get_standard_option);

use PVEHAGo::Web::API::Cluster;
use PVEHAGo::Web::API::Drain;
use PVEHAGo::Web::API::Fence;
use PVEHAGo::Web::API::FenceConfig;
use PVEHAGo::Web::API::Maintenance;
use PVEHAGo::Web::API::Nodes;
use PVEHAGo::Web::API::Policies;
use PVEHAGo::Web::API::Risks;
use PVEHAGo::Web::API::Together;
use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route index_route directory required optional list object);

use base qw(PVE::RESTHandler);

# The seconds for which "history" waits for the record of another node.
my $PEER_TIMEOUT = 8;

# Here the calls of "history" share which nodes have not answered.
my $SILENT_NODES = '/run/pve-ha-go-web/silent-nodes';

my @SID = (pattern => '(?:(?:vm|ct):)?[0-9]+', typetext => '<type>:<vmid>|<vmid>');

for my $name (qw(Cluster Drain Fence FenceConfig Maintenance Nodes Policies Risks Together)) {
    my $path = lc($name =~ s/\B([A-Z])/-$1/gr);
    __PACKAGE__->register_method({ subclass => "PVEHAGo::Web::API::$name", path => $path });
}

__PACKAGE__->register_method(index_route(names => [qw(
    cluster doctor drain explain fence fence-config history maintenance nodes policies report risks
    simulate status together
)]));

__PACKAGE__->register_method(route(
    name => 'status',
    method => 'GET',
    path => 'status',
    description => 'Get the state of the master, the nodes and the resources.',
    returns => object(
        node => required(string => 'The node that has answered.'),
        time => required(integer => 'Its time, in seconds since 1970.'),
        quorate => required(boolean => 'Whether it has quorum.'),
        master => optional(object => 'The current or last master.'),
        fencing => required(object => 'Whether fencing is armed.'),
        nodes => list('The nodes and their LRMs.', 'object'),
        services => list('The resources, and what they wait for.', 'object'),
        pending_commands => list('The commands that the master has not read yet.', 'string'),
        wait => optional(object => 'Present while nodes start no guest because others are offline.'),
        drain => optional(object => 'Present while a node is drained, or the cluster is rebooted.'),
        cluster => optional(object => 'Present from a shutdown of the cluster until the guests run again.'),
        suspended_devices => list('The fence devices that may be wired to the wrong node.', 'object', optional => 1),
        damaged_files => list('The status files that cannot be parsed.', 'object', optional => 1),
    ),
    code => sub { return PVEHAGo::Web::Command::json('status', {}) },
));

__PACKAGE__->register_method(route(
    name => 'doctor',
    method => 'GET',
    path => 'doctor',
    description => 'Check the cluster, with the findings that its nodes have published.',
    returns => PVEHAGo::Web::API::Nodes::doctor_schema(),
    code => sub { return PVEHAGo::Web::Command::json('doctor', {}) },
));

__PACKAGE__->register_method(route(
    name => 'simulate',
    method => 'GET',
    path => 'simulate',
    description => 'Predict the effect of one event. The default is the loss of each node in turn.',
    parameters => {
        fail => optional(string => 'The nodes that fail together, separated by commas.'),
        maintenance => get_standard_option('pve-node',
            { description => 'The node that goes into maintenance.', optional => 1 }),
        reboot => get_standard_option('pve-node',
            { description => 'The node that reboots.', optional => 1 }),
    },
    returns => object(
        summary => required(string => 'The result in words.'),
        survives => optional(boolean => 'Without an event: whether every single loss is survived.'),
        losses => list('Without an event: a prediction for each node.', 'object', optional => 1),
        survived => optional(boolean => 'Whether the resources that run now would still run.'),
        services => list('The resources that would move or stop.', 'object', optional => 1),
        problems => list('What would or might go wrong.', 'object', optional => 1),
        unchecked => optional(string => 'What the prediction could not verify.'),
        downtime => optional(object => 'For a reboot or a maintenance: whether the cluster can do without the node.'),
        switch_off => optional(object => 'For a maintenance: whether the node can be switched off afterwards.'),
    ),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('simulate', $param);
    },
));

__PACKAGE__->register_method(route(
    name => 'history',
    method => 'GET',
    path => 'history',
    description => 'List what has happened in the cluster, and why.',
    parameters => {
        subject => optional(string => 'Only the events of this resource or node.'),
        since => optional(string => "The start: seconds since 1970, a date, or an age such as '2h'."),
        until => optional(string => "The end, in the same forms as 'since'."),
        why => optional(string => 'Only the last move of this resource, and its causes.', @SID),
        local => optional(boolean => 'Do not ask the other nodes for their records.'),
        limit => optional(integer => 'Only this many of the newest events; 0 means all.', minimum => 0),
    },
    returns => object(
        node => required(string => 'The node that has answered.'),
        lines => list('The events, the oldest first.', object(
            time => required(string => 'The time, in the format of RFC 3339.'),
            what => required(string => 'The kind of event.'),
            text => required(string => 'The description.'),
            sid => optional(string => 'The resource.'),
            node => optional(string => 'The node; for a move, its target.'),
            cause => optional(string => 'The cause.'),
            issuer => optional(string => 'The user who has made the change.'),
        )),
        omitted => required(integer => "The number of older events that 'limit' has left out."),
        unasked => list('The nodes whose records are missing, with the reasons.', 'object'),
    ),
    code => sub {
        my ($param) = @_;

        my %options = (%$param, timeout => $PEER_TIMEOUT, remember => $SILENT_NODES);
        for my $name (grep { defined($options{$_}) } qw(since until)) {
            $options{$name} =~ s/\A([0-9]+)\z/\@$1/; # In the API, a number is always a Unix time.
        }
        return PVEHAGo::Web::Command::json('history', \%options);
    },
));

__PACKAGE__->register_method(route(
    name => 'explain_index',
    method => 'GET',
    path => 'explain',
    description => 'List the resources.',
    returns => directory('sid', sid => required(string => 'The resource.')),
    code => sub {
        my $services = PVEHAGo::Web::Command::json('status', {})->{services};
        return [map { { sid => $_->{sid} } } @$services];
    },
));

__PACKAGE__->register_method(route(
    name => 'explain',
    method => 'GET',
    path => 'explain/{sid}',
    description => 'Explain why a resource is on its node, and what would move it.',
    parameters => { sid => required(string => 'The resource.', @SID) },
    returns => object(
        sid => required(string => 'The resource.'),
        state => required(string => 'Its state.'),
        node => required(string => 'Its node.'),
        because => list('Why it is there, the main reason first.', 'string'),
        nodes => list('Whether each node is eligible, the best first.', 'object'),
        moves => list('What would move it.', 'string'),
        notes => list('Warnings, and rules that are in conflict.', 'string'),
    ),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('explain', {}, $param->{sid});
    },
));

__PACKAGE__->register_method(route(
    name => 'report',
    method => 'GET',
    path => 'report',
    description => "Get the observer's comparison of the Perl master with pve-ha-go.",
    returns => object(
        node => required(string => 'The node that has answered.'),
        watching => required(boolean => 'Whether the observer is recording.'),
        same => required(integer => 'The number of identical decisions.'),
        listed => list('The decisions that differ as intended.', 'object'),
        findings => list('The decisions that differ without an explanation.', 'object'),
        recoveries => list('The observed recoveries.', 'object'),
        can_switch => required(boolean => 'Whether the node could switch to pve-ha-go.'),
        checks => list('The warnings and objections of pve-ha-switch.', 'string'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('report', {}) },
));

1;
