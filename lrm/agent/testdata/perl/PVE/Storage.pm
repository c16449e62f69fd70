package PVE::Storage;

# The plugins of other vendors are read once, when this module is loaded, and one
# that is broken costs only a warning (PVE/Storage.pm). A VM on a storage of a type
# that is not loaded does not start; seen with pve-storage 9.1.7.
#
#     STORAGE       the name of the plugin that the guest needs
#     BUSY_VOLUME   a volume that cannot be deactivated
#     DEVICE        the path of every volume; it stays, like that of a volume chain
#                   whose volume group has just disappeared (LVMPlugin.pm)

use PVE::Storage::Plugin;

for my $file (glob((__FILE__ =~ s/\.pm$//r) . '/Custom/*.pm')) {
    eval { require($file =~ s!.*/(PVE/)!$1!r) } or warn "Error loading storage plugin: $@";
}

# Most storages are named after their type.
my %storages = (
    (map { $_ => { type => $_ } } qw(iscsi lvm lvmthin rbd zfspool)),
    nfs => { type => 'nfs', path => '/mnt/pve/nfs' },
    san => { type => 'lvm' },
    elsewhere => { type => 'lvm', nodes => { node2 => 1 } },
);

sub config { +{ ids => \%storages } }
sub storage_config { $_[0]->{ids}->{ $_[1] } // die "storage '$_[1]' does not exist\n" }
sub parse_volume_id { split(/:/, $_[0], 2) }
sub path { $ENV{DEVICE} // '' }

sub storage_check_node {
    my ($config, $id, $node) = @_;
    my $nodes = storage_config($config, $id)->{nodes};
    return !$nodes || $nodes->{$node};
}

# The reason for a failure is only in a warning.
sub deactivate_volumes {
    my (undef, $volumes) = @_;
    PVE::Recorder::line("deactivate_volumes @$volumes");
    my @failed = grep { $_ eq ($ENV{BUSY_VOLUME} // '') } @$volumes;
    warn "can't deactivate LV '$_': in use\n" for @failed;
    die "volume deactivation failed: @failed\n" if @failed;
}

sub activate {
    die "storage 'two' does not exist\n" if $ENV{STORAGE} && !$INC{"PVE/Storage/Custom/$ENV{STORAGE}.pm"};
}
1;
