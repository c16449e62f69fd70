package PVE::RPCEnvironment;

# The environment of the API, and its tasks: RESTEnvironment.pm of pve-common 9.2.1.

use strict;
use warnings;

use POSIX ();

use PVE::INotify;
use PVE::ProcFSTools;
use PVE::SafeSyslog;
use PVE::Tools;

my ($environment, $is_worker);

sub init {
    my ($class, $type) = @_;

    die "already initialized" if $environment;
    return $environment = bless({ type => $type }, $class);
}

sub get { return $environment // die "REST environment not initialized" }

sub init_request { }
sub set_language { }
sub set_user { }

sub is_worker { return $is_worker }

# Runs the code in a process that goes on without its caller. Its output goes to the journal.
sub fork_worker {
    my ($self, $type, $id, $user, $code) = @_;

    mkdir('/run/tasks');
    pipe(my $name_in, my $name_out) or die "pipe: $!\n";
    my $pid = fork() // die "unable to fork worker - $!\n";
    if ($pid) {
        close($name_out);
        return scalar(<$name_in>);
    }

    POSIX::setsid();
    $is_worker = 1;
    my $start = PVE::ProcFSTools::check_process_running($$);
    my $upid = sprintf('UPID:%s:%08X:%08X:%08X:%s:%s:%s:', PVE::INotify::nodename(), $$, $start, time(), $type, $id, $user);
    $0 = "task $upid";
    print {$name_out} $upid;
    close($name_out);
    open(STDIN, '<', '/dev/null');
    open(STDERR, '>>', '/srv/board/log');
    open(STDOUT, '>&', \*STDERR);
    PVE::SafeSyslog::syslog('info', '%s', "starting task $upid");
    my $status = eval { $code->(); 'OK' } // $@ =~ s/\s+\z//r;
    PVE::SafeSyslog::syslog('info', '%s', "end task $upid $status");
    PVE::Tools::file_set_contents("/run/tasks/$upid", $status);
    POSIX::_exit(0);
}

1;
