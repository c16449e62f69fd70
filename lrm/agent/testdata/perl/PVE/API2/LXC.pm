package PVE::API2::LXC;
use PVE::HA::Env::PVE2;
use PVE::Recorder;
sub migrate_vm { PVE::Recorder::migrate_method('LXC migrate_vm', $_[1], 'ct') }

# The parts of PVE/LXC.pm and PVE/LXC/Config.pm that the real module loads.
use PVE::AbstractConfig;
use PVE::Storage;
@PVE::LXC::Config::ISA = ('PVE::AbstractConfig');
sub PVE::LXC::check_running { PVE::Recorder::container_runs(@_) }
sub PVE::LXC::kill_dhclients { PVE::Recorder::line("kill_dhclients $_[0]") }
sub PVE::LXC::Config::get_vm_volumes { $_[1]->{volumes} }
1;
