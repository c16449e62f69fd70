package PVE::API2::LXC;
use PVE::HA::Env::PVE2;
use PVE::Recorder;
sub migrate_vm { PVE::Recorder::migrate_method('LXC migrate_vm', $_[1], 'ct') }

# The parts of PVE/LXC.pm and PVE/AbstractConfig.pm that the real module loads.
use PVE::Storage;
sub PVE::LXC::check_running { PVE::Recorder::container_runs(@_) }
sub PVE::LXC::vm_stop_cleanup { PVE::Recorder::line("vm_stop_cleanup $_[1] $_[2]->{rootfs}") }
sub PVE::LXC::Config::lock_config { $_[2]->() }

sub PVE::LXC::Config::load_config {
    my (undef, $id, $node) = @_;
    die "Configuration file does not exist\n" if ($node // 'node1') ne PVE::Cluster::get_vmlist()->{ids}->{$id}->{node};
    return { rootfs => "rbd:vm-$id-disk-0" };
}
1;
