package PVEHAGo::Web::API::Risks;

# The routes for "ha-manager risk".

use strict;
use warnings;

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Route qw(route required optional list object outcome);

use base qw(PVE::RESTHandler);

my %RISK = (
    check => required(string => "The check of a finding of 'doctor'.", pattern => '[a-z][a-z0-9-]*'),
    subjects => optional(string => 'The resources or nodes, or names on a node such as node3/vmbr0, separated by commas.',
        pattern => '(?:[a-zA-Z0-9:./@_-]+(?:,[a-zA-Z0-9:./@_-]+)*)?', typetext => '<subject>{,<subject>}*'),
);

my sub arguments {
    my ($param) = @_;
    return grep { length($_) } $param->@{qw(check subjects)};
}

__PACKAGE__->register_method(route(
    name => 'index',
    method => 'GET',
    path => '',
    description => 'List the accepted warnings.',
    returns => list('The accepted warnings.', object(
        check => required(string => 'The name of the check.'),
        subject => required(string => 'The resource, the node, or a name on a node.'),
        reason => required(string => 'Why the warning was accepted.'),
    )),
    code => sub { return PVEHAGo::Web::Command::json('risk list', {}) },
));

__PACKAGE__->register_method(route(
    name => 'create',
    method => 'POST',
    path => '',
    description => 'Accept a warning. The default subjects are those for which it is reported now.',
    parameters => {
        %RISK,
        reason => required(string => 'Why the warning is accepted.', maxLength => 200),
    },
    returns => outcome(),
    code => sub {
        my ($param) = @_;

        my $options = { reason => $param->{reason} };
        return PVEHAGo::Web::Command::json('risk accept', $options, arguments($param));
    },
));

__PACKAGE__->register_method(route(
    name => 'remove',
    method => 'DELETE',
    path => '',
    description => 'Withdraw the acceptance of a warning, by default for all its subjects.',
    parameters => {%RISK},
    returns => outcome(),
    code => sub {
        my ($param) = @_;
        return PVEHAGo::Web::Command::json('risk remove', {}, arguments($param));
    },
));

1;
