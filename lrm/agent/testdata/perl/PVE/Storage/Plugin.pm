package PVE::Storage::Plugin;

# The ways in which the plugins of pve-storage answer: RBDPlugin dies, LVMPlugin returns
# nothing, and ISCSIPlugin calls a session active even if its portal is unreachable.
sub lookup { $_[0] }
sub check_connection { $_[1] ne 'iscsi' }

sub status {
    my (undef, $id) = @_;
    die "got timeout\n" if $id eq 'rbd';
    die "open3: fork failed\n" if $id eq 'lvmthin';
    return $id eq 'lvm' ? undef : (0, 0, 0, 1);
}
1;
