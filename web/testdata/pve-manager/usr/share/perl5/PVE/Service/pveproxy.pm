package PVE::Service::pveproxy;

# Stand-in for the web server. As in pve-manager, the API is loaded before get_index is compiled,
# and the page and its files need no login.

use strict;
use warnings;

use POSIX ();

use PVE::Daemon;
use PVE::HTTPServer;

my %DIRECTORIES = (
    'pve2/js' => '/usr/share/pve-manager/js',
    'pve2/css' => '/usr/share/pve-manager/css',
    'pve2/ext6' => '/usr/share/javascript/extjs',
    'pve2/fa' => '/usr/share/fonts-font-awesome',
    'pve-docs' => '/usr/share/pve-docs',
);
my %TYPES = (js => 'application/javascript', css => 'text/css', html => 'text/html');

# The part of HTTP::Response that a caller of get_index needs.
package PVE::Service::pveproxy::Response {
    sub content {
        my ($self, @new) = @_;

        my $old = $$self;
        ($$self) = @new if @new;
        return $old;
    }
}

sub read_file {
    my ($path) = @_;

    open(my $file, '<:raw', $path) or return;
    local $/;
    return scalar <$file>;
}

sub get_index {
    my ($node, $server, $request) = @_;

    my %values = (nodename => $node, version => '9.2.11', username => PVE::AccessControl::ticket_user($request->{headers}{cookie}));
    my $page = read_file('/usr/share/pve-manager/index.html.tpl') =~ s/\[% (\w+) %\]/$values{$1}/gr;
    return bless(\$page, 'PVE::Service::pveproxy::Response');
}

sub serve {
    my ($request) = @_;

    my $path = $request->{path};
    return PVE::HTTPServer::serve_api($request) if $path =~ m{^/api2/(json|extjs)/};
    if ($path eq '/') {
        my $page = get_index((POSIX::uname())[1], {}, $request, {});
        return PVE::HTTPServer::response('200 OK', 'text/html; charset=utf-8', $page->content);
    }

    my ($directory, $name, $extension) = $path =~ m{^/(pve2/(?:js|css|ext6|fa)|pve-docs)/([\w/-]+)\.(\w+)$};
    my $content = $directory && read_file("$DIRECTORIES{$directory}/$name.$extension");
    return PVE::HTTPServer::response('500 no such file', 'text/plain', '') if !defined $content;
    return PVE::HTTPServer::response('200 OK', $TYPES{$extension} // 'application/octet-stream', $content);
}

sub main {
    mkdir('/run/pveproxy');
    return PVE::Daemon::run(
        name => 'pveproxy',
        user => 'www-data',
        address => '0.0.0.0:8006',
        pidfile => '/run/pveproxy/pveproxy.pid',
        workers => 24, # the real one has three, but they do not block while pvedaemon works
        connections => 1,
        serve => \&serve,
    );
}

1;
