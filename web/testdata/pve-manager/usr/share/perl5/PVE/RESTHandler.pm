package PVE::RESTHandler;

# Stand-in for the base class of all routes. It refuses the registrations that RESTHandler.pm of
# pve-common refuses. Unlike the real daemons, it also checks each result against its schema.

use strict;
use warnings;

use PVE::JSONSchema;

my %routes; # by class

sub steps {
    my ($path) = @_;
    return grep { length } split(m{/}, $path);
}

# Returns why two routes of a class cannot both exist, or nothing.
sub conflict {
    my ($old, $new) = @_;

    return 'method name already defined' if $new->{name} && $new->{name} eq ($old->{name} // '');
    my @old = steps($old->{path});
    my @new = steps($new->{path});
    while (@old && @new && $old[0] eq $new[0]) {
        shift @old;
        shift @new;
    }
    return 'path match error - regex and fixed items' if @old && @new && "$old[0]$new[0]" =~ /\{/;
    return if @old || @new;
    return 'duplicate method definition' if $old->{subclass} || $new->{subclass} || $old->{method} eq $new->{method};
    return;
}

sub register_method {
    my ($class, $route) = @_;

    for my $other (@{ $routes{$class} }) {
        my $conflict = conflict($other, $route);
        die "register method $class/$route->{path} - $conflict\n" if $conflict;
    }
    PVE::JSONSchema::validate_schema($_) for grep { defined } ($route->{parameters} // (), $route->{returns} // ());
    push @{ $routes{$class} }, $route;
    return;
}

sub method_attributes {
    my ($class) = @_;
    return $routes{$class};
}

# Returns the class and the route, and adds the parameters in the path to $params.
sub find_handler {
    my ($class, $method, $path, $params) = @_;

    ROUTE: for my $route (@{ $routes{$class} }) {
        my @rest = steps($path);
        my %found;
        for my $step (steps($route->{path})) {
            my $given = shift(@rest) // next ROUTE;
            my ($name) = $step =~ /^\{(.+)\}$/;
            next ROUTE if $name ? $given !~ /^\S+$/ : $given ne $step;
            $found{$name} = $given if $name;
        }
        next if !$route->{subclass} && (@rest || $route->{method} ne $method);

        @$params{ keys %found } = values %found;
        return ($class, $route) if !$route->{subclass};
        return $route->{subclass}->find_handler($method, join('/', @rest), $params);
    }
    return;
}

# Parameters are untainted once they fit the schema, whatever they contain.
sub handle {
    my ($class, $route, $params) = @_;

    if ($route->{parameters}) {
        PVE::JSONSchema::validate($params, $route->{parameters});
        ($_) = /(.*)/s for grep { defined && !ref } values %$params;
    }
    my $result = $route->{code}->($params);
    PVE::JSONSchema::validate($result, $route->{returns}, "Result verification failed\n") if $route->{returns};
    return $result;
}

1;
