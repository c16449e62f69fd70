package PVE::API2::LXC;
use PVE::HA::Env::PVE2;
use PVE::Recorder;
sub migrate_vm { PVE::Recorder::migrate_method('LXC migrate_vm', $_[1], 'ct') }
1;
