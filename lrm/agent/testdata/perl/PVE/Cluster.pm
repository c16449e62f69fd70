package PVE::Cluster;
use PVE::Recorder;
sub cfs_update { PVE::Recorder::line('cfs_update') }
sub cfs_read_file { $ENV{MIGRATION_NETWORK} ? { migration => { network => $ENV{MIGRATION_NETWORK} } } : {} }
sub get_vmlist { { ids => { 100 => { node => 'node2' }, 200 => { node => 'node2' }, 201 => { node => 'node1' } } } }
1;
