package PVEHAGo::Web::Command;

# Turns an API call into a call of ha-manager or pve-ha-observer, and its output into the answer.
#
# The functions take the words of a command, a hash of its options, and its positional arguments.
# The option "stdin" is special: its value becomes the standard input of the command. That is the
# way for a password, which other users could read among the arguments.

use strict;
use warnings;

use Encode qw(decode encode);
use JSON qw(decode_json);

use PVE::Exception qw(raise raise_param_exc);
use PVE::RPCEnvironment;

use PVEHAGo::Web::Priority;
use PVEHAGo::Web::Process;
use PVEHAGo::Web::Slots;

# /usr/sbin/ha-manager is not used, because it is the Perl command after "pve-ha-switch perl".
my $MANAGER = '/usr/libexec/pveha/ha-manager';
my $OBSERVER = '/usr/sbin/pve-ha-observer';

my %OBSERVER_HAS = map { $_ => 1 } qw(doctor explain history simulate status);
my %ASKS_OTHERS = map { $_ => 1 } qw(doctor report simulate);

# pveproxy waits 30 seconds for pvedaemon. That has to cover this limit, the wait for a slot, and
# the time that a stopped command gets to exit. The limit exceeds the ten seconds for which
# ha-manager waits for the lock of the HA domain.
my $TIMEOUT = 18;

# Returns what answers on this node: "pve-ha-go", "observer" or "none".
sub backend {
    return 'pve-ha-go' if -e $MANAGER;
    return 'observer' if -e $OBSERVER;
    return 'none';
}

# Shortens a reason to one line. Proxmox VE finds the result of a task only in the last 4096 bytes of its log.
my sub one_line {
    my ($text) = @_;
    return substr(join(' ', $text =~ /\S+/ga), 0, 1000);
}

# The message becomes part of the HTTP status line, so it must be one short line of ASCII.
my sub fail {
    my ($code, $message) = @_;

    raise(encode('ascii', one_line($message), Encode::FB_PERLQQ) . "\n", code => $code);
}

my sub program_for {
    my ($command) = @_;

    if ($command eq 'report') {
        return $OBSERVER if -e $OBSERVER;
        fail(501, 'the report needs pve-ha-go-observer, which is not installed on this node');
    }
    my $backend = backend();
    return $MANAGER if $backend eq 'pve-ha-go';
    fail(501, 'neither pve-ha-go nor its observer is installed on this node') if $backend eq 'none';
    return $OBSERVER if $OBSERVER_HAS{$command};
    fail(501, "'$command' needs pve-ha-go; this node has only the observer, which is read-only");
}

# No value can be taken for an option: it is either attached to its name, or follows "--".
my sub command_line {
    my ($command, $options, @arguments) = @_;

    my @argv = (program_for($command), split(' ', $command));
    for my $name (sort grep { $_ ne 'stdin' } keys %$options) {
        my $value = $options->{$name} // next;
        raise_param_exc({ $name => 'value must not contain a NUL character' }) if $value =~ /\0/;
        push @argv, $value eq '' ? ("--$name", '') : "--$name=$value"; # "--name=" is refused
    }
    push @argv, '--', @arguments if @arguments;
    return [map { encode('UTF-8', $_) } @argv];
}

my sub input {
    my ($options) = @_;
    return defined($options->{stdin}) ? encode('UTF-8', $options->{stdin}) : undef;
}

my sub environment {
    # Proxmox VE has authenticated this name, and ha-manager only records it.
    my ($user) = PVE::RPCEnvironment::get()->get_user() =~ /\A(.*)\z/s;
    utf8::decode($user); # A name from a ticket consists of bytes.
    return {
        PATH => '/usr/sbin:/usr/bin:/sbin:/bin',
        LC_ALL => 'C.UTF-8',
        PVE_HA_USER => encode('UTF-8', $user),
    };
}

# Returns why a command has failed. That is its last message, which may continue on indented lines
# or with a list. Warnings and progress messages come before it.
my sub failure {
    my ($stderr, $status) = @_;

    return 'the command was killed by signal ' . ($status & 127) if $status & 127;
    return "the command has crashed: $1" if $stderr =~ /^((?:panic|fatal error): .*)/m;
    my @messages = split(/\n(?=[^\s-])/, $stderr);
    return $messages[-1] // 'the command gave no answer, and exited with status ' . ($status >> 8);
}

# A command reports bad arguments as "400 REASON", a line for each bad option, and its synopsis.
my sub raise_failure {
    my ($stderr, $status) = @_;

    my $text = decode('UTF-8', $stderr);
    if (my ($reason, $details) = $text =~ /^400 (\N*)\n(.*?)^(?:ha-manager|pve-ha-observer) /ms) {
        my %errors = $details =~ /^(?:oneOf\[\w+\]\.)?([\w-]+): (.*)$/mg;
        raise_param_exc(\%errors) if %errors;
        fail(400, $reason);
    }
    fail(500, failure($text, $status));
}

# Tells whether a command waits for more than /etc/pve: for other nodes, a storage or Ceph.
my sub may_hang {
    my ($command, $options) = @_;

    return !$options->{local} if $command eq 'history';
    return $ASKS_OTHERS{$command} || $options->{'dry-run'};
}

my sub needs_slot {
    my $in_pvesh = (PVE::RPCEnvironment::get()->{type} // '') eq 'cli';
    return !$in_pvesh && !$PVEHAGo::Web::Priority::CURRENT;
}

# Runs a command to its end. Returns its stdout, its stderr and its wait status.
my sub capture {
    my ($argv, $command, $options) = @_;

    my $slot = needs_slot() ? PVEHAGo::Web::Slots::acquire(may_hang($command, $options)) : undef;

    my ($stdout, $stderr) = ('', '');
    my $status = PVEHAGo::Web::Process::run(
        $argv,
        env => environment(),
        input => input($options),
        timeout => $TIMEOUT,
        stdout => sub { $stdout .= shift },
        stderr => sub { $stderr .= shift },
    );
    if (!defined($status)) {
        fail(504, "the command did not finish within $TIMEOUT seconds and was stopped;"
            . ' if it was a change, check whether it has taken effect');
    }
    return ($stdout, $stderr, $status);
}

# Returns the JSON output of a command. If there is one, the exit status is a verdict on the cluster
# that the output also contains, and not an error.
sub json {
    my ($command, $options, @arguments) = @_;

    my $argv = $command eq 'report'
        ? [program_for($command), $command, '--json']
        : command_line($command, { %$options, 'output-format' => 'json' }, @arguments);
    my ($stdout, $stderr, $status) = capture($argv, $command, $options);
    return eval { decode_json($stdout) } // raise_failure($stderr, $status);
}

# Runs a command that has no output.
sub run {
    my ($command, $options, @arguments) = @_;

    my $argv = command_line($command, $options, @arguments);
    my (undef, $stderr, $status) = capture($argv, $command, $options);
    raise_failure($stderr, $status) if $status != 0;
    return undef;
}

# Records a command that has ended as a Proxmox task. Returns the UPID, or undef if that has failed.
my sub record {
    my ($type, $id, $messages, $error) = @_;

    my $worker = sub {
        print encode('UTF-8', "$_\n") for @$messages;
        die $error if defined($error);
    };
    my $rpcenv = PVE::RPCEnvironment::get();
    my $in_background = 1; # Otherwise pvesh would print the log before the answer.
    my $upid = eval { $rpcenv->fork_worker($type, $id, $rpcenv->get_user(), $worker, $in_background) };
    warn "cannot record the task $type: $@" if !defined($upid);
    return $upid;
}

# Makes a change that the task list has to show, whether it succeeds or not. $change returns an outcome,
# which gains "upid". The change comes first, so that it does not depend on the disk with the task log.
sub recorded {
    my ($type, $id, $change) = @_;

    my $answer = eval { $change->() };
    if (!$answer) {
        my $error = $@;
        my $was_attempted = backend() eq 'pve-ha-go';
        record($type, $id, [], ref($error) ? $error->{msg} : $error) if $was_attempted;
        die $error;
    }
    my $upid = record($type, $id, $answer->{messages} // [], undef);
    return defined($upid) ? { %$answer, upid => $upid } : $answer;
}

# Returns a function for a task, which runs a command and prints its output. A command with the options
# "wait" and "timeout" is stopped if it overruns that time. Any other command has no time limit.
sub worker {
    my ($command, $options, @arguments) = @_;

    my $argv = command_line($command, $options, @arguments);
    my $env = { environment()->%*, PVE_HA_BUTTONS => 1 }; # The log names guests and buttons.
    my $limit = $options->{wait} && $options->{timeout} ? $options->{timeout} + $TIMEOUT : undef;
    return sub {
        my $stderr = '';
        my $status = PVEHAGo::Web::Process::run(
            $argv,
            env => $env,
            input => input($options),
            timeout => $limit,
            stdout => sub { print @_ },
            stderr => sub { print @_; $stderr .= shift },
        );
        die "the command did not finish in time and was stopped\n" if !defined($status);
        return if $status == 0;
        my ($before_list) = split(/\n\s*- /, failure($stderr, $status));
        die one_line($before_list) . "\n";
    };
}

# Starts a Proxmox task of the given type and ID, whose log is the output of a command. Returns the UPID.
sub task {
    my ($type, $id, @call) = @_;

    my $worker = worker(@call);
    my $rpcenv = PVE::RPCEnvironment::get();
    return scalar($rpcenv->fork_worker($type, $id, $rpcenv->get_user(), $worker));
}

1;
