package PVE::Storage::NFSPlugin;

# NFSPlugin.pm of pve-storage 9.1.7, for version 4 of the protocol.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

use File::Path qw(make_path);
use IO::Socket::INET;

use PVE::ProcFSTools;
use PVE::Tools;

# A server that is silent takes twelve seconds.
sub check_connection {
    my ($class, $id, $storage) = @_;

    my @ask = (qw(/usr/sbin/rpcinfo -T tcp), $storage->{server}, qw(nfs 4));
    return 1 if eval { PVE::Tools::run_command(\@ask, timeout => 10, outfunc => sub { }, errfunc => sub { }); 1 };
    return !!IO::Socket::INET->new(PeerAddr => $storage->{server}, PeerPort => 2049, Timeout => 2);
}

# Only the node that is a virtual machine has an NFS client. A container binds the exported
# directory, which all machines share, so that it can take over a guest.
sub activate_storage {
    my ($class, $id, $storage) = @_;

    if (!PVE::ProcFSTools::is_mounted($storage->{path})) {
        make_path($storage->{path});
        my @source = -e '/run/systemd/container'
            ? ('--bind', $storage->{export})
            : (qw(-t nfs -o), $storage->{options}, "$storage->{server}:$storage->{export}");
        PVE::Tools::run_command(['mount', @source, $storage->{path}]);
    }
    $class->SUPER::activate_storage($id, $storage);
}

sub status {
    my ($class, $id, $storage) = @_;
    return PVE::ProcFSTools::is_mounted($storage->{path}) ? $class->SUPER::status($id, $storage) : ();
}

1;
