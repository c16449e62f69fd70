package PVE::Daemon;

# Stand-in for Daemon.pm of pve-common. As there, "restart" sends SIGHUP, upon which the daemon
# executes its program again. It keeps its process ID and its socket, and does not become root again.

use strict;
use warnings;

use Fcntl qw(F_SETFD FD_CLOEXEC);
use IO::Select;
use IO::Socket::INET;
use POSIX ();

use PVE::HTTPServer;
use PVE::RPCEnvironment;

# A real worker accepts all connections that are waiting, and then serves one after the other:
# accept_connections in APIServer/AnyEvent.pm.
sub accept_clients {
    my ($listener, $most) = @_;

    my @clients;
    while (@clients < $most) {
        push @clients, $listener->accept // last;
    }
    return @clients;
}

# A worker finishes its requests before it obeys SIGTERM.
sub start_worker {
    my ($listener, %daemon) = @_;

    my $stopping;
    local $SIG{TERM} = sub { $stopping = 1 };
    my $pid = fork // die "fork: $!\n";
    return $pid if $pid;

    local $SIG{CHLD} = \&PVE::RPCEnvironment::reap_tasks;
    local $SIG{PIPE} = 'IGNORE';
    until ($stopping) {
        IO::Select->new($listener)->can_read(1) or next;
        my @clients = accept_clients($listener, $daemon{connections});
        local PVE::RPCEnvironment::get()->{sockets} = [$listener, @clients];
        for my $client (@clients) {
            my $request = PVE::HTTPServer::read_request($client);
            print $client $daemon{serve}->($request) if $request;
            close($client);
        }
    }
    POSIX::_exit(0);
}

# Returns the listening socket in a background process that runs as the daemon's user.
sub detach {
    my (%daemon) = @_;

    my $listener = IO::Socket::INET->new(LocalAddr => $daemon{address}, Listen => 128, ReuseAddr => 1, Blocking => 0)
        or die "unable to create socket - $@\n";
    my $pid = fork // die "fork: $!\n";
    if ($pid) {
        open(my $file, '>', $daemon{pidfile}) or die "$daemon{pidfile}: $!\n";
        print $file "$pid\n";
        exit 0;
    }
    my ($uid, $gid) = (getpwnam($daemon{user}))[2, 3];
    POSIX::setgid($gid) or die "setgid: $!\n";
    POSIX::setuid($uid) or die "setuid: $!\n";
    return $listener;
}

sub start {
    my (%daemon) = @_;

    my $reloading;
    $SIG{HUP} = sub { $reloading = 1 };
    my ($inherited) = ($ENV{PVE_DAEMON_SOCKET} // '') =~ /(\d+)/;
    my $listener = $inherited ? IO::Socket::INET->new_from_fd($inherited, 'r+') : detach(%daemon);
    fcntl($listener, F_SETFD, FD_CLOEXEC);

    my %workers;
    until ($reloading) {
        $workers{ start_worker($listener, %daemon) } = 1 while keys %workers < $daemon{workers};
        sleep 1;
        while ((my $ended = waitpid(-1, POSIX::WNOHANG)) > 0) {
            delete $workers{$ended};
        }
    }

    $SIG{HUP} = 'IGNORE';
    kill('TERM', keys %workers);
    fcntl($listener, F_SETFD, 0);
    $ENV{PVE_DAEMON_SOCKET} = fileno($listener);
    exec("/usr/bin/$daemon{name}", 'start') or die "exec: $!\n";
}

sub run {
    my (%daemon) = @_;

    $ENV{PATH} = '/sbin:/bin:/usr/sbin:/usr/bin';
    my $command = $ARGV[0] // '';
    return start(%daemon) if $command eq 'start';
    die "usage: $daemon{name} start|restart\n" if $command ne 'restart';

    open(my $file, '<', $daemon{pidfile}) or die "$daemon{pidfile}: $!\n";
    kill('HUP', <$file> =~ /(\d+)/) or die "$daemon{name} does not run\n";
    return;
}

1;
