package PVE::Recorder;

# Stands in for the parts of Proxmox VE that guest-action calls: writes down
# each call, and runs tasks that do what the environment says:
#
#     RECORD        file that takes the calls, a line each
#     REFUSE        the API dies with this text
#     WARN          the API warns with this text
#     CHATTER       the API prints this text
#     TASK_FIFO     the task ends when somebody has opened this for writing
#     TASK_SOCKET   the task says its call there, and ends when that is closed
#     TASK_PID      file that takes the number of the task's process
#     HANG          the API never answers, and warns of that
#     STUBBORN      and SIGTERM does not end it
#     DIE_WITH_TASK the program is killed as soon as its task runs
#     QUICK         the task ends while the API writes the list of tasks; who
#                   else writes it meanwhile has the API die (PVE/RESTEnvironment.pm)
#     SOCKETS       /proc/net/unix: the containers in it run, and those that are
#                   started and stopped come and go
#     REBOOTS       a file with a line for each of the next stops of a container that
#                   meets a reboot from inside
#     CONTAINERS    /var/lib/lxc, for that

use strict;
use warnings;

my $list_written = 0; # how often

sub task_ended { $list_written++ }

sub line {
    my ($text) = @_;
    open(my $fh, '>>:utf8', $ENV{RECORD}) or die "$ENV{RECORD}: $!\n";
    print {$fh} "$text\n";
    close($fh);
}

sub call {
    my ($what, $param) = @_;
    my $text = join(' ', $what, map { "$_=$param->{$_}" } sort keys %$param);
    line($text);
    return $text;
}

# Leaves the work of a task to the test.
sub delegate {
    my ($call) = @_;
    require IO::Socket::UNIX;
    my $test = IO::Socket::UNIX->new(Peer => $ENV{TASK_SOCKET}) or die "$ENV{TASK_SOCKET}: $!\n";
    print {$test} "$call\n";
    readline($test);
}

sub start_time {
    my ($pid) = @_;
    open(my $fh, '<', "/proc/$pid/stat") or return 0;
    my $stat = <$fh> // '';
    $stat =~ s/^.*\) //;
    return (split(/ /, $stat))[19];
}

sub state {
    my ($pid) = @_;
    open(my $fh, '<', "/proc/$pid/stat") or return '';
    return (<$fh> // '') =~ m/^.*\) (.)/ ? $1 : '';
}

# Whether a container runs, as the API finds out.
sub container_runs {
    my ($id) = @_;
    open(my $fh, '<', $ENV{SOCKETS}) or die "$ENV{SOCKETS}: $!\n";
    return !!grep { m!\@/var/lib/lxc/$id/command$! } <$fh>;
}

# What the task does to a container that is to run, or not.
sub set_container {
    my ($id, $runs) = @_;
    open(my $fh, '<', $ENV{SOCKETS}) or die "$ENV{SOCKETS}: $!\n";
    my @lines = grep { !m!\@/var/lib/lxc/$id/command$! } <$fh>;
    push @lines, "0: 00000002 00000000 00010000 0001 01 $$ \@/var/lib/lxc/$id/command\n" if $runs;
    open($fh, '>', "$ENV{SOCKETS}.new") or die;
    print {$fh} @lines;
    close($fh);
    rename("$ENV{SOCKETS}.new", $ENV{SOCKETS}) or die;
}

# Stops a container. If it is going down for a reboot, the task ends well all the same,
# and the container then comes back with a new monitor; seen with pve-container 6.1.10.
sub stop_container {
    my ($id) = @_;
    my $reboots = -s ($ENV{REBOOTS} // '');
    return set_container($id, 0) if !$reboots;
    truncate($ENV{REBOOTS}, $reboots - 1) or die;
    open(my $flag, '>', "$ENV{CONTAINERS}/$id/reboot") or die;
    set_container($id, 0);
    return if fork();
    POSIX::close($_) for 3 .. 63; # systemd starts it, not the task
    select(undef, undef, undef, 0.2);
    set_container($id, 1);
    unlink("$ENV{CONTAINERS}/$id/reboot");
    POSIX::_exit(0);
}

# The options of a migration that the API takes: ha_migrate_json_properties in
# PVE/API2/Qemu.pm and LXC.pm of Proxmox VE 9.3.
sub migrate_options {
    my ($type) = @_;
    return if $ENV{OLD_PLUGINS};
    utf8::decode(my $more = $ENV{MORE_OPTIONS} // '');
    return (map { $_ => { type => 'boolean' } } 'skip-config-check', $type eq 'vm' ? 'with-conntrack-state' : ()),
        map { $_ => { type => 'string' } } split(/,/, $more);
}

# A method of the API that moves a guest. It refuses parameters that are not in its
# schema, and truth values other than 0 and 1 (PVE/JSONSchema.pm).
sub migrate_method {
    my ($what, $param, $type) = @_;
    my %schema = migrate_options($type);
    $schema{$_} = { type => 'string' } for qw(node vmid target online), $type eq 'vm' ? qw(force with-local-disks) : ();
    for my $name (sort keys %$param) {
        die "Parameter verification failed.\n$name: property is not defined in schema\n" if !$schema{$name};
        die "Parameter verification failed.\n$name: type check ('boolean') failed\n"
            if $schema{$name}->{type} eq 'boolean' && $param->{$name} !~ m/\A[01]\z/;
    }
    return api_method($what, $param);
}

# A method of the API that starts or stops a container. It refuses in the call
# what is so already (PVE/API2/LXC/Status.pm), and there is no task then. For a VM
# the task finds out.
sub container_method {
    my ($what, $param, $runs) = @_;
    return api_method($what, $param) if !$ENV{SOCKETS};
    my $id = $param->{vmid};
    if (container_runs($id) == $runs) {
        call($what, $param);
        die $runs ? "CT $id already running\n" : "CT $id not running\n";
    }
    return api_method($what, $param, sub { $runs ? set_container($id, 1) : stop_container($id) });
}

# A method of the API that starts a task.
sub api_method {
    my ($what, $param, $task) = @_;
    my $call = call($what, $param);
    print "$ENV{CHATTER}\n" if $ENV{CHATTER};
    warn "$ENV{WARN}\n" if $ENV{WARN};
    die "$ENV{REFUSE}\n" if $ENV{REFUSE};
    if ($ENV{HANG}) {
        $SIG{TERM} = 'IGNORE' if $ENV{STUBBORN};
        warn "the API hangs\n";
        sleep(1) while 1;
    }
    my $pid = fork() // die "fork: $!\n";
    if (!$pid) {
        require POSIX;
        POSIX::setsid();
        if ($ENV{TASK_FIFO}) {
            open(my $fifo, '<', $ENV{TASK_FIFO}) or die "$ENV{TASK_FIFO}: $!\n";
        }
        delegate($call) if $ENV{TASK_SOCKET};
        $task->() if $task;
        line('task over');
        POSIX::_exit(0);
    }
    if ($ENV{QUICK}) {
        select(undef, undef, undef, 0.01) until state($pid) eq 'Z' || $list_written;
        die "close (rename) atomic file '/var/log/pve/tasks/active' failed: No such file or directory\n" if $list_written;
    }
    if ($ENV{TASK_PID}) {
        open(my $fh, '>', "$ENV{TASK_PID}.new") or die;
        print {$fh} "$pid\n";
        close($fh);
        rename("$ENV{TASK_PID}.new", $ENV{TASK_PID}) or die;
    }
    return sprintf('UPID:%s:%08X:%08X:%08X:%s:%s:root@pam:', $param->{node}, $pid, start_time($pid) || 1, time(), 'test', $param->{vmid});
}

1;
