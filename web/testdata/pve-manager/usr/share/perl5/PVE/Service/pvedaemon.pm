package PVE::Service::pvedaemon;

# Stand-in for the daemon that runs protected routes as root. A request blocks one of its three workers.

use strict;
use warnings;

use PVE::Daemon;
use PVE::HTTPServer;

sub main {
    return PVE::Daemon::run(
        name => 'pvedaemon',
        user => 'root',
        address => '127.0.0.1:85',
        pidfile => '/run/pvedaemon.pid',
        workers => 3,
        connections => 500,
        serve => \&PVE::HTTPServer::serve_api,
    );
}

1;
