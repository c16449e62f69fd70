package PVE::ProcFSTools;

use strict;
use warnings;

use Time::HiRes qw(sleep time);

use PVE::Tools;

# Returns the start time of a process, or nothing if it has ended.
sub check_process_running {
    my ($pid) = @_;

    my $stat = eval { PVE::Tools::file_get_contents("/proc/$pid/stat") } // return;
    my @fields = split(' ', $stat =~ s/\A.*\) //sr);
    return $fields[0] eq 'Z' ? undef : $fields[19];
}

sub upid_wait {
    my ($upid, $still_active, $interval) = @_;

    my $pid = hex((split(/:/, $upid))[2]);
    for (my $next = time() + $interval; check_process_running($pid); sleep(0.2)) {
        next if time() < $next;
        $still_active->({ upid => $upid });
        $next += $interval;
    }
}

sub is_mounted {
    my ($path) = @_;
    return PVE::Tools::file_get_contents('/proc/mounts') =~ m/^\S+ \Q$path\E /m;
}

1;
