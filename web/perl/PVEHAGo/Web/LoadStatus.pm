package PVEHAGo::Web::LoadStatus;

# Records whether pvedaemon and pveproxy have loaded pve-ha-go-web, so that 'ha-manager doctor'
# only has to read two small files. The first line of /run/pve-ha-go-web/DAEMON is
#
#     STAMP RESULT [ERROR]
#
# RESULT is 'ok', 'module' (nothing is loaded) or 'page' (only the routes work). STAMP is the
# modification time of Proxmox's diverted module. It changes with each release of pve-manager,
# which shows when a record is left over from an earlier release.

use strict;
use warnings;

use Time::HiRes qw();

# The modification time of the record when this process, or its parent, last wrote it. Old
# workers keep serving for some seconds after a reload, and must not replace the new record.
my $written;

# systemd-tmpfiles creates the files, because a reloaded pveproxy is not root. They are
# overwritten and never truncated, so that a reader does not find them empty during a reload.
my sub write_record {
    my ($daemon, $line) = @_;

    utf8::encode($line) if utf8::is_utf8($line);
    open(my $file, '+<:raw', "/run/pve-ha-go-web/$daemon") or return;
    return if defined($written) && $written != (Time::HiRes::stat($file))[9];
    syswrite($file, pack('A511', $line) . "\n");
    $written = (Time::HiRes::stat($file))[9];
    close($file);
    return;
}

# Returns a function that takes RESULT and ERROR. It does nothing unless a daemon is being
# started or reloaded: pvesh and 'pveproxy status' say nothing about the running daemons.
sub reporter {
    my ($daemon) = grep { $INC{"PVE/Service/$_.pm"} } qw(pveproxy pvedaemon);
    return sub { } if !$daemon || ($ARGV[0] // '') !~ /^(?:re)?start$/;

    my $stamp = (stat $INC{'PVE/API2/HAConfig.pm.distrib'})[9];
    return sub {
        my ($result, $error) = @_;

        my ($cause) = ($error // '') =~ /^\s*(.*)/;
        $cause =~ s/ in \@INC .*//; # the list of all directories in which Perl has searched
        write_record($daemon, "$stamp $result $cause");
        print STDERR "pve-ha-go-web: $error" =~ s/\n*\z/\n/r if $result ne 'ok';
        return;
    };
}

1;
