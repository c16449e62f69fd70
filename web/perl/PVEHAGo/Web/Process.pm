package PVEHAGo::Web::Process;

# Runs a program with a time limit that holds whatever the program does.
#
# PVE::Tools::run_command is not suitable for this. After its timeout it sends SIGKILL, which would
# leave the lock of the HA domain behind for two minutes. It does not stop the children of the
# program, such as ssh. And it waits for the program to exit, which a process that is blocked on a
# hung /etc/pve may never do.

use strict;
use warnings;

use IO::Select;
use POSIX qw(WNOHANG);
use Time::HiRes qw(CLOCK_MONOTONIC clock_gettime sleep);

# The seconds between SIGTERM and SIGKILL, in which ha-manager releases its lock.
my $GRACE = 3;

# The processes that have been sent SIGKILL. A later call collects their exit status.
my @killed;

my sub now { return clock_gettime(CLOCK_MONOTONIC) }

# Returns a handle from which the given bytes can be read. They must fit into the buffer of a pipe,
# so that a program that does not read cannot block the writer.
my sub open_input {
    my ($bytes) = @_;

    if (!defined($bytes)) {
        open(my $null, '<', '/dev/null') or die "cannot open /dev/null: $!\n";
        return $null;
    }
    pipe(my $reader, my $writer) or die "cannot create a pipe: $!\n";
    $writer->blocking(0);
    my $written = syswrite($writer, $bytes) // die "cannot write to a pipe: $!\n";
    die "the input of the command is too long\n" if $written < length($bytes);
    return $reader;
}

# Starts a program in a process group of its own. Returns its PID, its stdout and its stderr.
my sub start {
    my ($argv, $env, $input) = @_;

    my $in = open_input($input);
    pipe(my $out, my $child_out) or die "cannot create a pipe: $!\n";
    pipe(my $err, my $child_err) or die "cannot create a pipe: $!\n";
    my $pid = fork() // die "cannot start $argv->[0]: $!\n";
    return ($pid, $out, $err) if $pid;

    # The child must never return into the code of the daemon.
    eval {
        POSIX::setsid();
        POSIX::dup2(fileno($child_out), 1);
        POSIX::dup2(fileno($child_err), 2);
        POSIX::dup2(fileno($in), 0);
        local %ENV = %$env;
        no warnings 'exec';
        exec { $argv->[0] } @$argv or die "$!\n";
    };
    syswrite($child_err, "cannot run $argv->[0]: $@");
    POSIX::_exit(127);
}

# Returns the wait status of a process, or undef if it still runs at the deadline.
my sub wait_until {
    my ($pid, $deadline) = @_;

    while (waitpid($pid, WNOHANG) == 0) {
        return undef if now() >= $deadline;
        sleep(0.002);
    }
    return $?;
}

my sub stop {
    my ($pid) = @_;

    kill('TERM', -$pid);
    my $status = wait_until($pid, now() + $GRACE);
    kill('KILL', -$pid);
    push @killed, $pid if !defined($status);
}

# Runs @$argv without a shell. The options are:
#
#   env             the complete environment
#   input           the bytes on standard input; by default there are none
#   timeout         the time limit in seconds; by default there is none
#   stdout, stderr  functions that receive the output as it arrives
#
# Returns the wait status, or undef if the program was stopped at the time limit.
sub run {
    my ($argv, %option) = @_;

    local $?;
    @killed = grep { waitpid($_, WNOHANG) == 0 } @killed;

    my $deadline = now() + ($option{timeout} // POSIX::HUGE_VAL);
    my ($pid, $out, $err) = start($argv, $option{env}, $option{input});
    my $status = eval {
        my $open = IO::Select->new($out, $err);
        while ($open->count() && now() < $deadline) {
            for my $pipe ($open->can_read(0.25)) {
                my $count = sysread($pipe, my $data, 65536);
                next if !defined($count) && $!{EINTR};
                if ($count) {
                    $option{ $pipe == $out ? 'stdout' : 'stderr' }->($data);
                } else {
                    $open->remove($pipe);
                }
            }
        }
        wait_until($pid, $deadline);
    };
    my $interrupt = $@; # The signal handler of a task dies when the task is stopped.
    stop($pid) if !defined($status);
    die $interrupt if $interrupt;
    return $status;
}

1;
