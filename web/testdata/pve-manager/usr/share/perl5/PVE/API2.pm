package PVE::API2;

# Stand-in for the root of the API, with the few routes of pve-manager that the page and the tests use.

use strict;
use warnings;

use PVE::AccessControl;
use PVE::API2::HAConfig;
use PVE::Cluster;
use PVE::RPCEnvironment;

use parent 'PVE::RESTHandler';

sub read_lines {
    my ($name) = @_;

    open(my $file, '<', "/etc/pve/$name") or return;
    return <$file>;
}

sub resources {
    my $nodes = PVE::Cluster::get_members();
    my $guests = PVE::Cluster::read_json('.vmlist')->{ids};
    my $services = PVE::Cluster::read_json('ha/manager_status')->{service_status};

    my @resources = map {
        { id => "node/$_", type => 'node', node => $_, status => $nodes->{$_}{online} ? 'online' : 'offline' }
    } sort keys %$nodes;
    for my $vmid (sort keys %$guests) {
        my ($type, $node) = @{ $guests->{$vmid} }{qw(type node)};
        my $kind = $type eq 'lxc' ? 'ct' : 'vm';
        my $guest = { id => "$type/$vmid", type => $type, vmid => 0 + $vmid, node => $node, name => "$kind$vmid" };
        $guest->{hastate} = $services->{"$kind:$vmid"}{state} if $services->{"$kind:$vmid"};
        push @resources, $guest;
    }
    push @resources, map { /^pool:([^:]+):/ ? { id => "/pool/$1", type => 'pool', pool => $1 } : () } read_lines('user.cfg');
    return \@resources;
}

sub options {
    my %options = map { /^([\w-]+): *(.*)/ } read_lines('datacenter.cfg');
    $options{'registered-tags'} = [split(/[;, ]+/, $options{'registered-tags'})] if $options{'registered-tags'};
    return \%options;
}

sub task_pid {
    my ($params) = @_;
    return hex((split(/:/, $params->{upid}))[2]) || die "no such task\n";
}

sub task_status {
    my ($params) = @_;

    my %task = %$params;
    @task{qw(type id user)} = (split(/:/, $task{upid}))[5 .. 7];
    return { %task, status => 'running' } if kill(0, task_pid($params));

    my $last = (PVE::RPCEnvironment::task_log($task{upid}))[-1] // '';
    return { %task, status => 'stopped', exitstatus => $last =~ /^TASK (?:ERROR: )?(.+)/ ? $1 : 'unexpected status' };
}

sub task_log {
    my ($params) = @_;

    my $number = 0;
    return [map { { n => ++$number, t => $_ } } PVE::RPCEnvironment::task_log($params->{upid})];
}

sub add_route {
    my ($method, $path, $code, %more) = @_;

    __PACKAGE__->register_method(
        { method => $method, path => $path, code => $code, parameters => {}, permissions => { user => 'all' }, %more });
    return;
}

my %ON_NODE = (protected => 1, proxyto => 'node');

__PACKAGE__->register_method({ path => 'cluster/ha', subclass => 'PVE::API2::HAConfig' });
add_route(GET => 'version', sub { { version => '9.2.11' } });
add_route(GET => 'cluster/resources', \&resources);
add_route(GET => 'cluster/log', \&PVE::RPCEnvironment::cluster_log);
add_route(GET => 'cluster/options', \&options);
add_route(POST => 'access/ticket', sub { PVE::AccessControl::login(@{ $_[0] }{qw(username password)}) }, protected => 1);
add_route(GET => 'nodes/{node}/tasks/{upid}/status', \&task_status, %ON_NODE);
add_route(GET => 'nodes/{node}/tasks/{upid}/log', \&task_log, %ON_NODE);
add_route(DELETE => 'nodes/{node}/tasks/{upid}', sub { kill('-TERM', task_pid(@_)); undef }, %ON_NODE);

1;
