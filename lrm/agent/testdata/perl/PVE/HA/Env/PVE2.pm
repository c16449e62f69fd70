package PVE::HA::Env::PVE2;
use PVE::HA::Resources::PVECT;
use PVE::HA::Resources::PVEVM;
sub nodename { $_[0]->{nodename} }
1;
