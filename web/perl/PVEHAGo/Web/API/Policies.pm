package PVEHAGo::Web::API::Policies;

# The routes for "ha-manager policy".

use strict;
use warnings;

use PVE::Exception qw(raise_perm_exc);
use PVE::RPCEnvironment;

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route directory required optional list object outcome);

use base qw(PVE::RESTHandler);

my @TYPE = (string => 'The type of the policy.', enum => [qw(order health retry spread)]);
my @NAME = (string => 'The name of the policy.', pattern => '[a-zA-Z][a-zA-Z0-9_-]+');
my @DIGEST = (string => 'Refuse the change if the policy file has another digest.', maxLength => 64);

my %SETTINGS = (
    resources => optional(string => 'The resources to which it applies, separated by commas.'),
    tag => optional(string => 'It applies to the guests that have this registered tag.'),
    pool => optional(string => 'It applies to the guests in this pool.'),
    all => optional(boolean => 'It applies to all resources.'),
    disable => optional(boolean => 'The policy is kept, but not applied.'),
    comment => optional(string => 'Description.', maxLength => 4096),

    after => optional(string => 'Type order: the resources that have to be ready first.'),
    ready => optional(string => "Type order: when a VM in 'after' counts as ready.",
        enum => [qw(running agent)]),
    timeout => optional(integer => 'Type order: the seconds to wait for one guest.',
        minimum => 1, maximum => 3600),

    silence => optional(integer => 'Type health: the seconds until an unresponsive guest is restarted.',
        minimum => 120, maximum => 3600),
    'max-restarts' => optional(integer => 'Type health: the limit of restarts within an hour.',
        minimum => 1, maximum => 3),
    'max-crashes' => optional(integer => 'Type health: the crashes within an hour that move a guest.',
        minimum => 0, maximum => 100),
    'move-after' => optional(integer => 'Type health: the seconds without link or storage that move a guest.',
        minimum => 0, maximum => 3600),
    command => optional(string => 'Type health: the check of a container. Only root@pam may set it.',
        pattern => '[^\r\n]*', typetext => '<one line>', maxLength => 4096),

    pause => optional(integer => 'Type retry: the seconds until the first retry.',
        minimum => 10, maximum => 86400),
    'max-pause' => optional(integer => 'Type retry: the seconds up to which the pauses grow.',
        minimum => 10, maximum => 86400),
    tries => optional(integer => 'Type retry: the limit of retries.', minimum => 1, maximum => 1000),
);

# A policy in an answer. It has the keys of its settings too.
my %LISTED = (
    policy => required(@NAME),
    type => required(@TYPE),
    state => required(string => "'in use', 'disabled' or 'not applied'."),
    'applies-to' => list('The resources to which it applies now.', 'string'),
    notes => list('What has no effect.', 'string'),
    comment => optional(string => 'Description.'),
    together => optional(string => "The group whose start order it is part of; see the route 'together'."),
    enabled => optional(boolean => "The opposite of the setting 'disable'."),
    services => optional(string => "The same as the setting 'resources', under its name in the policy file."),
    digest => required(string => 'The digest of the policy file.'),
);

my sub find_policy {
    my ($name) = @_;

    my ($policy) = grep { $_->{policy} eq $name } PVEHAGo::Web::Command::json('policy list', {})->@*;
    return $policy // die "no such policy '$name'\n";
}

my sub is_root { return PVE::RPCEnvironment::get()->get_user() eq 'root@pam' }

# The command of a health policy runs as root inside containers, which Sys.Console does not allow
# otherwise. Proxmox VE restricts hook scripts in the same way.
my sub refuse_new_command {
    my ($param) = @_;

    raise_perm_exc("only root\@pam may set 'command'") if length($param->{command});
}

# An edit could make an existing command run in further containers, so other users may only disable
# such a policy. The edit is tied to the digest of the file that was checked, in case root adds a
# command in the meantime.
my sub protect_existing_command {
    my ($name, $param) = @_;

    my @changed = grep { $SETTINGS{$_} || $_ eq 'delete' } keys %$param;
    return if @changed == 1 && $param->{disable};

    my $policy = find_policy($name);
    raise_perm_exc('only root@pam may edit a policy that has a command') if length($policy->{command});

    my ($digest) = $policy->{digest} =~ /\A([0-9a-f]+)\z/ or die "the policy file has no digest\n";
    die "detected modified configuration - file changed by other user? Try again.\n"
        if $param->{digest} && $param->{digest} ne $digest;
    $param->{digest} = $digest;
}

__PACKAGE__->register_method(route(
    name => 'index',
    method => 'GET',
    path => '',
    description => 'List the policies with their settings.',
    parameters => {
        type => optional(@TYPE),
        resource => optional(string => 'Only the policies that apply to this resource.'),
    },
    returns => directory('policy', %LISTED),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('policy list', $param);
    },
));

__PACKAGE__->register_method(route(
    name => 'create',
    method => 'POST',
    path => '',
    description => "Create a policy. It needs one of 'resources', 'tag', 'pool' and 'all'.",
    parameters => { %SETTINGS, type => required(@TYPE), policy => required(@NAME) },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my ($type, $name) = delete $param->@{qw(type policy)};
        refuse_new_command($param) if !is_root();
        return PVEHAGo::Web::Command::json('policy add', $param, $type, $name);
    },
));

__PACKAGE__->register_method(route(
    name => 'read',
    method => 'GET',
    path => '{policy}',
    description => 'Get one policy.',
    parameters => { policy => required(@NAME) },
    returns => object(%LISTED),
    code => sub {
        my ($param) = @_;
        return find_policy($param->{policy});
    },
));

__PACKAGE__->register_method(route(
    name => 'update',
    method => 'PUT',
    path => '{policy}',
    description => 'Change a policy. If it has a command, users other than root@pam may only disable it.',
    parameters => {
        %SETTINGS,
        type => optional(@TYPE),
        policy => required(@NAME),
        delete => optional(string => 'The settings to delete, separated by commas.', maxLength => 4096),
        digest => optional(@DIGEST),
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $name = delete $param->{policy};
        if (!is_root()) {
            refuse_new_command($param);
            protect_existing_command($name, $param);
        }
        return PVEHAGo::Web::Command::json('policy set', $param, $name);
    },
));

__PACKAGE__->register_method(route(
    name => 'remove',
    method => 'DELETE',
    path => '{policy}',
    description => 'Delete a policy.',
    parameters => { policy => required(@NAME), digest => optional(@DIGEST) },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $name = delete $param->{policy};
        return PVEHAGo::Web::Command::json('policy remove', $param, $name);
    },
));

1;
