package PVE::AbstractConfig;

# AbstractConfig.pm of pve-guest-common 6.0.2.
#
#     VOLUMES       the volumes of every guest, separated by spaces
#     GUEST_LOCK    the lock in its configuration

sub lock_config {
    my (undef, $id, $code) = @_;
    PVE::Recorder::line("lock_config $id");
    return $code->();
}

sub load_config {
    my (undef, $id, $node) = @_;
    die "Configuration file does not exist\n" if ($node // 'node1') ne PVE::Cluster::get_vmlist()->{ids}->{$id}->{node};
    return { volumes => [split(' ', $ENV{VOLUMES})], lock => $ENV{GUEST_LOCK} };
}
1;
