package PVEHAGo::Web::RunTask;

# The Proxmox task that follows a drain or a reboot of the cluster.
#
# The run itself is pve-ha-drain.service, which outlives the task. So a task that a user stops has to
# halt the run, and a task that ends before the run has to say so.

use strict;
use warnings;

use PVE::RPCEnvironment;

use PVEHAGo::Web::Command;
use PVEHAGo::Web::Process;

my $WHERE = 'Datacenter > HA > Maintenance';

my sub systemctl {
    my (@arguments) = @_;

    my $output = '';
    PVEHAGo::Web::Process::run(
        ['/usr/bin/systemctl', @arguments],
        env => {},
        timeout => 2,
        stdout => sub { $output .= shift },
        stderr => sub { },
    );
    return $output;
}

# Stop and systemd both send SIGTERM. systemd waits for the task, so its state still shows what it is doing.
my sub is_ended_by_systemd {
    return systemctl('is-system-running') =~ /^stopping$/
        || systemctl('is-active', 'pvedaemon.service') =~ /^deactivating$/;
}

my sub state_of_run {
    my $answer = eval { PVEHAGo::Web::Command::json('cluster reboot', { status => 1 }) } // return 'unknown';
    return $answer->{run}{state} // 'none';
}

my %WARNINGS = (
    running => "the run has not ended, and continues without this task; $WHERE shows its result",
    halted => "the run has not ended, but is halted; resume it in $WHERE",
    unknown => "it is not known whether the run has ended; $WHERE shows its result",
);

# Proxmox VE kills the task five seconds after Stop, so this does not wait until the run has halted.
my sub halt {
    print "The task was stopped. Asking the run to halt before its next step.\n";
    eval { PVEHAGo::Web::Command::worker('cluster reboot', { halt => 1, detach => 1 })->(); 1 }
        or die "stopped, but the run could not be halted and may continue: $@";
    die "stopped: a run that has begun halts before its next step; resume or cancel it in $WHERE\n";
}

my sub follow {
    my ($command) = @_;

    my $is_following = 1;
    my $signals = 0;
    my $on_signal = sub {
        return if $signals++;
        die "received interrupt\n" if $is_following;
    };
    local @SIG{qw(INT QUIT TERM)} = ($on_signal) x 3;
    my $succeeded = eval { $command->(); 1 };
    $is_following = 0;
    my $error = $@;
    die $error if !$succeeded && !$signals;

    # systemd sends SIGTERM again once pvedaemon itself has exited. That also ends the program which is answering.
    my $ask = sub {
        my ($question) = @_;
        my $signals_before = $signals;
        my $answer = $question->();
        return $signals == $signals_before ? $answer : $question->();
    };
    halt() if $signals && !$ask->(\&is_ended_by_systemd);
    my $state = $ask->(\&state_of_run);
    if (!$succeeded && $state ne 'running') {
        die "the task has ended with pvedaemon or its node, which halts no run; see $WHERE\n";
    }
    PVE::RPCEnvironment::get()->warn($WARNINGS{$state}) if $WARNINGS{$state};
    return;
}

# Takes the arguments of PVEHAGo::Web::Command::task, and returns the UPID.
sub start {
    my ($type, $id, @call) = @_;

    my $command = PVEHAGo::Web::Command::worker(@call);
    my $rpcenv = PVE::RPCEnvironment::get();
    return scalar($rpcenv->fork_worker($type, $id, $rpcenv->get_user(), sub { follow($command) }));
}

1;
