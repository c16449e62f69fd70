package PVE::HA::Resources::PVEVM;
use base qw(PVE::HA::Resources);
sub type { 'vm' }
1;
