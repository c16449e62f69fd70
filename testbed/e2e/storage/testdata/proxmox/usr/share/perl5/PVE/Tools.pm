package PVE::Tools;

# What the other stand-ins and guest-action need of pve-common 9.2.1, with its messages.

use strict;
use warnings;

use Fcntl qw(:flock);
use IO::Select;
use IPC::Open3;
use POSIX ();
use Symbol qw(gensym);
use Time::HiRes qw(sleep time);

sub file_get_contents {
    my ($name) = @_;

    open(my $file, '<', $name) or die "can't open '$name' - $!\n";
    local $/;
    return scalar(<$file>);
}

sub file_set_contents {
    my ($name, $text) = @_;

    my $draft = "$name.tmp.$$";
    open(my $file, '>', $draft) or die "unable to open file '$draft' - $!\n";
    print {$file} $text;
    close($file) or die "closing file '$draft' failed - $!\n";
    rename($draft, $name) or die "close (rename) atomic file '$name' failed: $!\n";
}

# Returns what the code returns. Like the original, it leaves an error in $@.
sub lock_file {
    my ($name, $timeout, $code) = @_;

    return eval {
        open(my $file, '>>', $name) or die "can't open file '$name' - $!\n";
        my $deadline = time() + $timeout;
        until (flock($file, LOCK_EX | LOCK_NB)) {
            die "can't lock file '$name' - got timeout\n" if time() > $deadline;
            sleep(0.1);
        }
        $code->();
    };
}

# Passes the lines of the pipes to their handlers. Returns false after the timeout.
my sub read_lines {
    my ($handlers, $timeout, @pipes) = @_;

    my $deadline = time() + ($timeout || 86400);
    my $open = IO::Select->new(@pipes);
    my %rest = map { $_ => '' } @pipes;
    while ($open->count()) {
        return 0 if time() > $deadline;
        for my $pipe ($open->can_read(0.2)) {
            if (!sysread($pipe, $rest{$pipe}, 65536, length($rest{$pipe}))) {
                $open->remove($pipe);
                $rest{$pipe} .= "\n" if length($rest{$pipe});
            }
            $handlers->{$pipe}->($1) while $rest{$pipe} =~ s/\A(.*?)\r?\n//;
        }
    }
    return 1;
}

sub run_command {
    my ($command, %option) = @_;

    for my $name (keys %option) {
        die "got unknown parameter '$name' for run_command\n" if $name !~ m/\A(?:timeout|outfunc|errfunc|noerr)\z/;
    }
    local $SIG{CHLD} = 'DEFAULT';
    my $pid = open3(my $input, my $output, my $errors = gensym(), @$command);
    close($input);
    my %handlers = (
        $output => $option{outfunc} // sub { print "$_[0]\n" },
        $errors => $option{errfunc} // sub { print STDERR "$_[0]\n" },
    );
    my $ended = read_lines(\%handlers, $option{timeout}, $output, $errors);
    kill('KILL', $pid) if !$ended;
    waitpid($pid, 0);
    die "command '@$command' failed: got timeout\n" if !$ended;
    die "command '@$command' failed: got signal " . ($? & 127) . "\n" if $? & 127;
    die "command '@$command' failed: exit code " . ($? >> 8) . "\n" if $? && !$option{noerr};
    return $? >> 8;
}

# Runs the code in a child, and returns whether it returned true in time. As in the original, it
# waits for the killed child, which lasts as long as the kernel does not let that end.
sub run_fork_with_timeout {
    my ($timeout, $code) = @_;

    my $pid = fork() // die "fork failed: $!\n";
    POSIX::_exit($code->() ? 0 : 1) if !$pid;
    for (my $deadline = time() + $timeout; time() < $deadline; sleep(0.02)) {
        return $? == 0 if waitpid($pid, POSIX::WNOHANG()) == $pid;
    }
    kill('KILL', $pid);
    waitpid($pid, 0);
    warn "got timeout\n";
    return 0;
}

sub upid_encode { return $_[0]->{upid} }

sub upid_read_status { return file_get_contents("/run/tasks/$_[0]") }

1;
