package PVE::RPCEnvironment;

# Stand-in for the environment of a request. Tasks behave as in RESTEnvironment.pm of pve-common:
# a task leads its own session, SIGTERM becomes an exception, its log takes bytes, and it ends
# without running destructors. A command-line program waits for its task.

use strict;
use warnings;

use File::Path qw(make_path);
use POSIX ();

our $TASK_LOGS = '/var/log/pve/tasks';
my $CLUSTER_LOG = '/run/cluster-log'; # only the entries of this node

my $environment = bless { type => 'priv' };

sub get { return $environment }

sub get_user { return $environment->{user} // die "user name not set\n" }

sub set_user {
    my ($self, $user) = @_;
    $self->{user} = $user;
    return;
}

sub setup_default_cli_env {
    %$environment = (user => 'root@pam', type => 'cli');
    return;
}

sub log_cluster_msg {
    my ($self, $priority, $user, $message) = @_;

    open(my $log, '>>', $CLUSTER_LOG) or return;
    print $log "$user $message\n";
    return;
}

sub warn {
    my ($self, $message) = @_;

    print STDERR "WARN: $message\n";
    $self->{warning_count}++;
    return;
}

sub cluster_log {
    open(my $log, '<', $CLUSTER_LOG) or return [];
    return [map { /^(\S+) (.*)/ ? { user => $1, msg => $2 } : () } reverse <$log>];
}

sub task_log {
    my ($upid) = @_;

    open(my $log, '<', "$TASK_LOGS/$upid") or die "no such task\n";
    chomp(my @lines = <$log>);
    return @lines;
}

sub run_task {
    my ($upid, $function) = @_;

    POSIX::setsid();
    local @SIG{qw(CHLD PIPE)} = ('DEFAULT') x 2;
    local @SIG{qw(INT QUIT TERM)} = (sub { die "received interrupt\n" }) x 3;
    close($_) for @{ $environment->{sockets} };
    open(STDOUT, '>>', "$TASK_LOGS/$upid") or POSIX::_exit(1);
    open(STDERR, '>&', \*STDOUT) or POSIX::_exit(1);
    STDOUT->autoflush(1);

    my $succeeded = eval { $function->($upid); 1 };
    my $success = $environment->{warning_count} ? "WARNINGS: $environment->{warning_count}" : 'OK';
    print $succeeded ? "TASK $success\n" : 'TASK ERROR: ' . join(' ', split(/\n/, "$@")) . "\n";
    POSIX::_exit($succeeded ? 0 : 255);
}

sub fork_worker {
    my ($self, $type, $id, $user, $function, $background) = @_;

    make_path($TASK_LOGS);
    my $started = time;
    my $pid = fork // die "unable to fork worker - $!";
    my @fields = ((POSIX::uname())[1], $pid || $$, 0, $started, $type, $id // '', $user // get_user());
    my $upid = sprintf('UPID:%s:%08X:%08X:%08X:%s:%s:%s:', @fields);
    run_task($upid, $function) if !$pid;

    open(my $log, '>>', "$TASK_LOGS/$upid") or die "unable to create output file - $!\n";
    my $status = 0;
    $self->log_cluster_msg(info => $fields[-1], "starting task $upid");
    if ($self->{type} eq 'cli' && !$background) {
        waitpid($pid, 0);
        $status = $?;
        print "$_\n" for task_log($upid);
    } else {
        push @{ $self->{tasks} }, $pid;
        reap_tasks(); # A short task may have ended before it was on the list.
    }
    return wantarray ? ($upid, $status) : $upid;
}

# The daemons' handler of SIGCHLD. It collects only tasks, but interrupts system calls for any child.
sub reap_tasks {
    local ($!, $?);
    $environment->{tasks} = [grep { waitpid($_, POSIX::WNOHANG) == 0 } @{ $environment->{tasks} }];
    return;
}

1;
