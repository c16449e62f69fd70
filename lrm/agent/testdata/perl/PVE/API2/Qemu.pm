package PVE::API2::Qemu;
use PVE::HA::Env::PVE2;
use PVE::Recorder;
use PVE::Storage;
sub vm_start { PVE::Storage::activate(); PVE::Recorder::api_method('Qemu vm_start', $_[1]) }
sub vm_shutdown { PVE::Recorder::api_method('Qemu vm_shutdown', $_[1]) }
sub vm_stop { PVE::Recorder::api_method('Qemu vm_stop', $_[1]) }
sub vm_resume { PVE::Recorder::api_method('Qemu vm_resume', $_[1]) }
sub migrate_vm { PVE::Recorder::migrate_method('Qemu migrate_vm', $_[1], 'vm') }

# The parts of PVE/QemuServer.pm and PVE/QemuConfig.pm that the real module loads.
#
#     RUNNING_VM    the ID of a VM that has a process
use PVE::AbstractConfig;
@PVE::QemuConfig::ISA = ('PVE::AbstractConfig');
sub PVE::QemuServer::Helpers::vm_running_locally { $_[0] eq ($ENV{RUNNING_VM} // '') }
sub PVE::QemuServer::get_vm_volumes { $_[0]->{volumes} }
1;
