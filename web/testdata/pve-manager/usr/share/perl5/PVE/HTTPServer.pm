package PVE::HTTPServer;

# Stand-in for the HTTP server of both daemons: one request per connection, without TLS. The
# handling of parameters and errors follows APIServer/AnyEvent.pm and Formatter/Standard.pm of
# pve-http-server, and the order of the checks follows HTTPServer.pm of pve-manager.

use strict;
use warnings;

use Encode qw(decode);
use IO::Socket::INET;
use JSON;
use POSIX ();

use PVE::API2;
use PVE::Cluster;
use PVE::Exception qw(raise raise_param_exc);

sub unescape {
    my ($text) = @_;
    return $text =~ s/%([[:xdigit:]]{2})/pack('H2', $1)/ger;
}

# Values become characters, and a repeated parameter becomes a list.
sub parse_form {
    my ($form) = @_;

    my %values;
    for my $pair (split(/[&;]/, $form =~ tr/+/ /r)) {
        my ($name, $value) = map { unescape($_) } split(/=/, $pair, 2);
        push @{ $values{$name} }, decode('utf8', $value);
    }
    return map { $_ => @{ $values{$_} } > 1 ? $values{$_} : $values{$_}[0] } keys %values;
}

sub read_request {
    my ($client) = @_;

    my $head = do { local $/ = "\r\n\r\n"; <$client> } // return;
    my ($first, @lines) = split(/\r\n/, $head);
    my ($method, $target) = split(' ', $first);
    my ($path, $query) = split(/\?/, $target, 2);
    my %headers = map { /^(.+?): *(.*)/ ? (lc $1, $2) : () } @lines;
    $headers{cookie} = unescape($headers{cookie} // '');
    read($client, my $body, $headers{'content-length'} // 0);
    return { method => $method, path => unescape($path), query => $query // '', headers => \%headers, head => $head, body => $body };
}

sub response {
    my ($status, $type, $body) = @_;
    return join("\r\n", "HTTP/1.1 $status", "Content-Type: $type", 'Content-Length: ' . length($body), 'Connection: close', '', $body);
}

sub parameters {
    my ($request, $in_path) = @_;

    my $is_json = ($request->{headers}{'content-type'} // '') =~ m{^application/json};
    my %params = ($is_json ? %{ decode_json($request->{body}) } : parse_form($request->{body}), parse_form($request->{query}));
    delete $params{_dc}; # ExtJS adds it to defeat caches
    for my $name (grep { exists $params{$_} && $params{$_} ne $in_path->{$_} } keys %$in_path) {
        raise_param_exc({ $name => 'duplicate parameter (already defined in URI) with conflicting values!' });
    }
    return { %params, %$in_path };
}

# The format extjs reports errors in the body, with the HTTP status 200.
sub api_response {
    my ($format, $status, %body) = @_;

    if ($format eq 'extjs' && $status != 401) {
        $body{success} = $status == 200 ? 1 : 0;
        $body{status} = $status if !$body{success};
        $status = 200;
    }
    return response($status == 200 ? '200 OK' : "$status Error", 'application/json;charset=UTF-8', encode_json(\%body));
}

# pveproxy waits 30 seconds for pvedaemon, or for the pveproxy of another node. It reports its own
# errors with their HTTP status, in every format: proxy_request in AnyEvent.pm.
sub forward {
    my ($request, $address) = @_;

    my $server = IO::Socket::INET->new(PeerAddr => $address, Timeout => 30) or return response("595 $!", 'text/plain', '');
    print $server $request->{head} =~ s/\r\n/\r\nPVEDisableProxy: true\r\n/r, $request->{body};
    vec(my $readable = '', fileno($server), 1) = 1;
    return response('596 Connection timed out', 'text/plain', '') if !select($readable, undef, undef, 30);
    return join('', <$server>) || response('596 Broken pipe', 'text/plain', '');
}

# Returns the other node that has to answer a request, or nothing: resolve_proxyto in API2Tools.pm.
sub other_node {
    my ($route, $params) = @_;

    my ($name, $callback) = @$route{qw(proxyto proxyto_callback)};
    return if !$name && !$callback;
    my $node = $callback ? $callback->(PVE::RPCEnvironment::get(), $name, $params) : $params->{$name};
    raise_param_exc({ $name => 'proxyto parameter does not exist' }) if !$node;
    return if $node eq 'localhost' || $node eq (POSIX::uname())[1];
    return $node;
}

sub call_route {
    my ($request, $format, $path) = @_;

    my $method = $request->{method};
    my $user = $path eq '/access/ticket' ? '' : PVE::AccessControl::authenticate($method, $request->{headers});
    my ($class, $route) = PVE::API2->find_handler($method, $path, \my %in_path);
    raise("Method '$method $path' not implemented", code => 501) if !$route;
    my $params = parameters($request, \%in_path);
    PVE::AccessControl::authorize($user, $route->{permissions});
    if (my $node = other_node($route, $params)) {
        return response('500 proxy loop detected', 'text/plain', '') if $request->{headers}{pvedisableproxy};
        return forward($request, PVE::Cluster::remote_node_ip($node) . ':8006');
    }
    return forward($request, '127.0.0.1:85') if $route->{protected} && $> != 0;

    PVE::RPCEnvironment::get()->set_user($user);
    return api_response($format, 200, data => $class->handle($route, $params));
}

sub serve_api {
    my ($request) = @_;

    return response("501 Unexpected content for method '$request->{method}'", 'text/plain', '')
        if length $request->{body} && $request->{method} !~ /^(POST|PUT)$/;
    my (undef, undef, $format, $path) = split(m{/}, $request->{path}, 4);
    my $response = eval { call_route($request, $format, "/$path") };
    return $response if $response;

    my %error = ref $@ eq 'PVE::Exception' ? %{$@} : (msg => "$@");
    return api_response($format, $error{code} // 500, data => undef, message => $error{msg}, $error{errors} ? %error{errors} : ());
}

1;
