package PVE::HA::Resources::PVECT;
use base qw(PVE::HA::Resources);
sub type { 'ct' }
1;
