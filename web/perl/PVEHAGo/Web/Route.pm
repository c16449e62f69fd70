package PVEHAGo::Web::Route;

# What all routes have in common, and a short notation for their schemas.

use strict;
use warnings;

use Exporter qw(import);

use PVE::Cluster;
use PVE::Exception qw(raise_param_exc);

use PVEHAGo::Web::Priority;

our @EXPORT_OK = qw(route index_route existing_node directory required optional list object outcome upid);

# Completes the definition of a route for register_method. "parameters" lists only the properties.
#
# "privileges" lists what the user needs on "/". The default follows from the HTTP method, and is
# that of Proxmox VE's routes below /cluster/ha. A route with "root_only" is for root@pam alone, and
# not for its tokens. All routes are "protected", which means that they run as root in pvedaemon.
# A change passes the reads that occupy pvedaemon. "priority" gives that to a read as well.
sub route {
    my (%route) = @_;

    my $default = $route{method} eq 'GET' ? 'Sys.Audit' : 'Sys.Console';
    my $privileges = delete($route{privileges}) // [$default];
    my $root_only = delete($route{root_only});
    my $has_priority = delete($route{priority}) // $route{method} ne 'GET';

    # Proxmox VE reserves a route without permissions for root@pam.
    $route{permissions} = { check => ['perm', '/', $privileges] } if !$root_only;
    my $definition = {
        %route,
        protected => 1,
        parameters => { additionalProperties => 0, properties => $route{parameters} // {} },
    };
    return $has_priority ? PVEHAGo::Web::Priority::grant($definition) : $definition;
}

# Returns a route that lists the given "names" of the routes below it.
sub index_route {
    my (%route) = @_;

    my $names = delete $route{names};
    return route(
        name => 'index',
        method => 'GET',
        path => '',
        description => 'Directory index.',
        returns => directory('name', name => required(string => 'The name of the route.')),
        code => sub { return [map { { name => $_ } } @$names] },
        %route,
    );
}

# Returns the name of a node, or refuses the call. A task would only fail later.
sub existing_node {
    my ($node, $parameter) = @_;

    my $is_known = grep { $_ eq $node } PVE::Cluster::get_nodelist()->@*;
    raise_param_exc({ ($parameter // 'node') => "no such cluster node '$node'" }) if !$is_known;
    return $node;
}

sub required {
    my ($type, $description, %more) = @_;
    return { type => $type, description => $description, %more };
}

sub optional { return required(@_, optional => 1) }

# $item is a schema, or the name of a type.
sub list {
    my ($description, $item, %more) = @_;
    return required(array => $description, items => ref($item) ? $item : { type => $item }, %more);
}

# An object in an answer. It may have further keys, because the commands gain keys over time.
sub object {
    my (%properties) = @_;
    return { type => 'object', additionalProperties => 1, properties => \%properties };
}

# A list of objects whose property $key names a path below the route. "pvesh ls" shows those.
sub directory {
    my ($key, %properties) = @_;
    return {
        type => 'array',
        items => object(%properties),
        links => [{ rel => 'child', href => "{$key}" }],
    };
}

# The answer of a route that starts a task.
sub upid { return required(string => 'The UPID of the task.') }

# The answer to a change.
sub outcome {
    return object(
        done => required(boolean => 'Whether the change was made.'),
        messages => list('The lines that the command has printed.', 'string'),
        warnings => list('The parts of the change that have no effect.', 'string', optional => 1),
    );
}

1;
