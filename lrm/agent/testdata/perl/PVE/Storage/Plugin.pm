package PVE::Storage::Plugin;

# The ways in which the plugins of pve-storage 9.1.7 answer. RBDPlugin needs the RPC
# environment (PVE::RADOS::new), and dies if it cannot connect. LVMPlugin and NFSPlugin return
# nothing, and ISCSIPlugin calls a session active even if its portal is unreachable.
#
#     RADOS_ERROR   the reason why Ceph cannot be reached
sub lookup { $_[0] }
sub check_connection { $_[1] ne 'iscsi' }

sub status {
    my (undef, $id) = @_;
    if ($id eq 'rbd') {
        PVE::RPCEnvironment::get();
        die "$ENV{RADOS_ERROR}\n" if $ENV{RADOS_ERROR};
    }
    die "open3: fork failed\n" if $id eq 'lvmthin';
    return $id eq 'lvm' || $id eq 'nfs' ? undef : (0, 0, 0, 1);
}
1;
