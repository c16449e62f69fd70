package PVEHAGo::Web::API::Together;

# The routes for "ha-manager together".

use strict;
use warnings;

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route required list object outcome);

use base qw(PVE::RESTHandler);

my %RULE = (
    rule => required(string => 'The name of their resource affinity rule.', pattern => '[a-zA-Z][a-zA-Z0-9_-]+'),
);

__PACKAGE__->register_method(route(
    name => 'index',
    method => 'GET',
    path => '',
    description => 'List the resources that are kept together, in their start order.',
    returns => list('The members of all groups.', object(
        %RULE,
        resource => required(string => 'The resource.'),
        node => required(string => 'Its node.'),
        state => required(string => 'Its state.'),
    )),
    code => sub { return PVEHAGo::Web::Command::json('together list', {}) },
));

__PACKAGE__->register_method(route(
    name => 'create',
    method => 'POST',
    path => '',
    description => 'Keep resources on one node, and start them in order. Those that are not in HA are added.',
    parameters => {
        %RULE,
        resources => required(string => 'The resources in their start order, separated by commas.'),
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $rule = delete $param->{rule};
        return PVEHAGo::Web::Command::json('together add', $param, $rule);
    },
));

__PACKAGE__->register_method(route(
    name => 'update',
    method => 'PUT',
    path => '{rule}',
    description => 'Request one state for all resources of a group.',
    parameters => {
        %RULE,
        state => required(string => 'The requested state.', enum => [qw(started stopped disabled ignored)]),
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $rule = delete $param->{rule};
        return PVEHAGo::Web::Command::json('together set', $param, $rule);
    },
));

__PACKAGE__->register_method(route(
    name => 'remove',
    method => 'DELETE',
    path => '{rule}',
    description => 'Delete the rule and the start order of a group. Its resources stay in HA.',
    parameters => {%RULE},
    returns => outcome(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('together remove', {}, $param->{rule});
    },
));

1;
