package PVEHAGo::Web::API::FenceConfig;

# The routes for "ha-manager fence agent", "fence device", "fence options" and "watchdog profile".
#
# Fence agents run as root, and some of their settings are commands. Only root@pam may therefore
# choose an agent or its settings. That also keeps others from sending a stored password to an address
# of their own. Settings reach the command on its standard input, because any of them may be a secret.

use strict;
use warnings;

use PVE::Exception qw(raise_param_exc);

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route index_route directory required optional list object outcome upid);

use base qw(PVE::RESTHandler);

my @AGENT = (pattern => 'fence_[a-zA-Z0-9_-]+');

my %DEVICE = (
    device => required(string => 'The name of the device, or of one of its parts, such as pdu:2.',
        pattern => '[a-zA-Z0-9_-]+(?::[0-9]+)?', typetext => '<name>[:<part>]'),
);

my %SETTINGS = (
    settings => optional(string => 'The settings of the agent, each on a line as KEY=VALUE. KEY= removes one.'
        . ' A line node=NODE connects a node, and the lines after it apply to that node alone.',
        maxLength => 32768),
);

my %DISCONNECT = (
    disconnect => optional(string => 'The nodes whose connections are removed, separated by commas.',
        pattern => '[a-zA-Z0-9-]+(?:,[a-zA-Z0-9-]+)*', typetext => '<node>{,<node>}*'),
);

my %CHANGE = (
    digest => optional(string => 'Refuse the change unless the listing still has this digest.', maxLength => 64),
    'dry-run' => optional(boolean => 'Change nothing, but make all checks and return the warnings.'),
);

# Returns the options of a command that takes settings.
my sub with_settings {
    my ($param, @names) = @_;
    return { $param->%{@names}, stdin => $param->{settings} // '', 'read-settings' => 1 };
}

# The ID of a task cannot contain a colon.
my sub task_id {
    my ($param) = @_;
    return $param->{device} =~ s/:/./r =~ s/\n//r;
}

__PACKAGE__->register_method(index_route(names => [qw(agents devices options test watchdog-profile)]));

__PACKAGE__->register_method(route(
    name => 'agents',
    method => 'GET',
    path => 'agents',
    description => 'List the fence agents that are installed on this node, the usual ones first.',
    returns => directory(
        'agent',
        agent => required(string => 'The name of the agent.'),
        hardware => optional(string => 'What one of the usual agents is for.'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('fence agent list', {})->{agents} },
));

__PACKAGE__->register_method(route(
    name => 'agent',
    method => 'GET',
    path => 'agents/{agent}',
    root_only => 1,
    description => 'Run a fence agent to get its parameters.',
    parameters => { agent => required(string => 'The name of the agent.', @AGENT) },
    returns => object(
        agent => required(string => 'The name of the agent.'),
        description => required(string => 'Its own description.'),
        parameters => list('Its parameters, the advanced ones last.', object(
            name => required(string => 'The key of the setting.'),
            type => required(string => 'The type that the agent declares.'),
            required => optional(boolean => 'Whether every connection needs it.'),
            secret => optional(boolean => 'Whether it is a password or a key.'),
            per_node => optional(boolean => 'Whether it tells the nodes of a device apart.'),
        )),
    ),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('fence agent show', {}, $param->{agent});
    },
));

__PACKAGE__->register_method(route(
    name => 'devices',
    method => 'GET',
    path => 'devices',
    description => 'List the fence devices and their connections, without passwords.',
    returns => object(
        digest => required(string => 'The digest of the devices.'),
        mode => required(string => 'The fencing mode.'),
        nodes => list('The nodes of the cluster.', 'string'),
        devices => list('The devices, in the order in which they are tried.', object(
            device => required(string => 'The name of the device or the part.'),
            agent => required(string => 'Its fence agent.'),
            settings => list('Its settings, each with a value or marked as hidden.', 'object'),
            connections => list('Its nodes, with their own settings.', 'object'),
            problem => optional(string => 'Why it is unusable.'),
        )),
        problems => list('The lines of fence.cfg that are not understood.', 'string'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('fence device list', {}) },
));

__PACKAGE__->register_method(route(
    name => 'create_device',
    method => 'POST',
    path => 'devices',
    root_only => 1,
    description => 'Add a fence device, with its connections.',
    parameters => { %DEVICE, agent => required(string => 'Its fence agent.', @AGENT), %SETTINGS, %CHANGE },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $options = with_settings($param, qw(digest dry-run));
        return PVEHAGo::Web::Command::json('fence device add', $options, $param->@{qw(device agent)});
    },
));

__PACKAGE__->register_method(route(
    name => 'update_device',
    method => 'PUT',
    path => 'devices/{device}',
    root_only => 1,
    description => 'Change a fence device or its connections. Settings that are not named keep their values.',
    parameters => {
        %DEVICE, %SETTINGS, %DISCONNECT, %CHANGE,
        first => optional(boolean => 'Try this device before all others.'),
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $options = with_settings($param, qw(disconnect first digest dry-run));
        return PVEHAGo::Web::Command::json('fence device set', $options, $param->{device});
    },
));

__PACKAGE__->register_method(route(
    name => 'clear_device',
    method => 'POST',
    path => 'devices/{device}/clear',
    root_only => 1,
    description => 'End the suspension of a fence device that may have powered off the wrong node.',
    parameters => {%DEVICE},
    returns => outcome(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('fence device clear', {}, $param->{device});
    },
));

# This needs more than Sys.Audit, because it logs in to the device. It needs less than root, because
# the caller chooses no setting, and nothing is switched.
__PACKAGE__->register_method(route(
    name => 'test_device',
    method => 'POST',
    path => 'devices/{device}/test',
    description => 'Ask a fence device for the power state of its nodes, from all nodes, in a task. Nothing is switched.',
    parameters => {%DEVICE},
    returns => upid(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::task('hafencetest', task_id($param), 'fence device test', {}, $param->{device});
    },
));

__PACKAGE__->register_method(route(
    name => 'test_settings',
    method => 'POST',
    path => 'test',
    root_only => 1,
    description => 'Test a new or changed fence device, in a task. Nothing is switched or saved.',
    parameters => { %DEVICE, agent => optional(string => 'The agent of a new device.', @AGENT), %SETTINGS, %DISCONNECT },
    returns => upid(),
    code => sub {
        my ($param) = @_;

        my $options = with_settings($param, qw(agent disconnect));
        return PVEHAGo::Web::Command::task('hafencetest', task_id($param), 'fence device test', $options, $param->{device});
    },
));

__PACKAGE__->register_method(route(
    name => 'options',
    method => 'GET',
    path => 'options',
    description => 'Show the fencing mode and the fence options.',
    returns => object(
        digest => required(string => 'The digest of the values.'),
        options => list('The options, with their ranges and descriptions.', object(
            name => required(string => 'The name of the option.'),
            value => required(string => 'The value that applies.'),
            default => required(string => 'The value that applies unless it is set.'),
            set => required(boolean => 'Whether it is set.'),
            caution => optional(string => 'How it can kill a guest, run one twice, or reset a node.'),
        )),
        problems => list('The lines of fence-options.cfg that are ignored.', 'string'),
    ),
    code => sub { return PVEHAGo::Web::Command::json('fence options show', {}) },
));

__PACKAGE__->register_method(route(
    name => 'set_options',
    method => 'PUT',
    path => 'options',
    privileges => ['Sys.Modify'],
    description => 'Change the fencing mode or fence options.',
    parameters => {
        mode => optional(string => 'Whether fence devices are used.', enum => [qw(watchdog hardware both)]),
        'on-isolation' => optional(string => 'Whether an isolated node is reset, or kills its HA guests and stays up.',
            enum => [qw(reset stop)]),
        'isolation-stop-time' => optional(integer => 'The seconds before the reset at which that stop begins.',
            minimum => 3, maximum => 20),
        'isolation-reset-minutes' => optional(integer => 'The minutes without quorum after which such a node is reset; 0: never.',
            minimum => 0, maximum => 1440),
        delay => optional(integer => 'The seconds that a node may be offline before it is powered off.',
            minimum => 0, maximum => 60),
        timeout => optional(integer => 'The seconds that one call of an agent may take.', minimum => 1, maximum => 300),
        retries => optional(integer => 'The further attempts after all devices have failed.', minimum => 0, maximum => 10),
        'power-on' => optional(boolean => 'Power a node on again after its guests are recovered.'),
        'boot-delay' => optional(integer => 'The seconds after its start for which a CRM spares nodes that it has not seen.',
            minimum => 0, maximum => 3600),
        promises => optional(boolean => 'Count a node as fenced after its self-fencing timeout.'),
        'start-alone' => optional(boolean => 'Start guests after 120 seconds without an absent peer, which may still run them.'),
        delete => optional(string => 'The options that return to their defaults, separated by commas.', maxLength => 4096),
        %CHANGE,
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('fence options set', $param);
    },
));

my @PROFILE = (string => 'The watchdog profile.', enum => [qw(fast default)]);

my sub profile_plan {
    return object(
        profile => required(string => 'The profile that is described.'),
        stored => required(string => 'The profile of the cluster, or an empty string if its file is not understood.'),
        nodes => list('For each node, its state, its forecast, and its times before and after.', 'object'),
        objections => list('What speaks against the profile.', 'object'),
        reboot => list('The nodes that get the profile at their next boot.', 'string'),
    );
}

__PACKAGE__->register_method(route(
    name => 'watchdog_profile',
    method => 'GET',
    path => 'watchdog-profile',
    description => "Show the cluster's watchdog profile, or what another one would change.",
    parameters => { profile => optional(@PROFILE) },
    returns => profile_plan(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('watchdog profile', { 'dry-run' => 1 }, $param->{profile} // ());
    },
));

__PACKAGE__->register_method(route(
    name => 'set_watchdog_profile',
    method => 'PUT',
    path => 'watchdog-profile',
    privileges => ['Sys.Modify'],
    description => 'Store the watchdog profile of the cluster. Each node uses it from its next boot on.',
    parameters => {
        profile => required(@PROFILE),
        accept => optional(string => 'The objections to overrule, separated by commas.', maxLength => 4096),
    },
    returns => profile_plan(),
    code => sub {
        my ($param) = @_;

        my $plan = PVEHAGo::Web::Command::json('watchdog profile', { accept => $param->{accept} }, $param->{profile});
        my @blocking = map { $_->{name} } grep { !$_->{accepted} } $plan->{objections}->@*;
        raise_param_exc({ accept => 'these objections are not accepted: ' . join(', ', @blocking) }) if @blocking;
        return $plan;
    },
));

__PACKAGE__->register_method(route(
    name => 'remove_device',
    method => 'DELETE',
    path => 'devices/{device}',
    root_only => 1,
    description => 'Delete a fence device or one of its parts, with its connections and its stored passwords.',
    parameters => { %DEVICE, %CHANGE },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $options = { $param->%{qw(digest dry-run)} };
        return PVEHAGo::Web::Command::json('fence device remove', $options, $param->{device});
    },
));

1;
