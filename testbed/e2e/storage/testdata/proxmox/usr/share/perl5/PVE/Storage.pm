package PVE::Storage;

# Storage.pm of pve-storage 9.1.7.

use strict;
use warnings;

use PVE::Cluster;
use PVE::INotify;
use PVE::Storage::Plugin;
use PVE::Storage::CephFSPlugin;
use PVE::Storage::DRBDPlugin;
use PVE::Storage::ISCSIDirectPlugin;
use PVE::Storage::LVMPlugin;
use PVE::Storage::NFSPlugin;
use PVE::Storage::RBDPlugin;

PVE::Cluster::cfs_register_file('storage.cfg', sub {
    my ($text) = @_;

    my (%storages, $section);
    for my $line (split(/\n/, $text)) {
        if (my ($type, $id) = $line =~ m/\A(\w+): (\S+)/) {
            $section = $storages{$id} = { type => $type, shared => $type ne 'dir' };
        } elsif (my ($key, $value) = $line =~ m/\A\s+(\S+) (.*)/) {
            $section->{$key} = $value;
        }
    }
    return { ids => \%storages };
});

sub config { return PVE::Cluster::cfs_read_file('storage.cfg') }

sub storage_config {
    my ($config, $id) = @_;
    return $config->{ids}->{$id} // die "storage '$id' does not exist\n";
}

# No storage of the tests is restricted to some nodes.
sub storage_check_node { return storage_config(@_) }

sub parse_volume_id { return split(/:/, $_[0], 2) }

# Returns the plugin of a storage, and the first arguments of its methods.
my sub plugin_of {
    my ($config, $id) = @_;

    my $storage = storage_config($config, $id);
    return (PVE::Storage::Plugin->lookup($storage->{type}), $id, $storage);
}

my sub call_for_volume {
    my ($method, $config, $volume) = @_;

    my ($id, $name) = parse_volume_id($volume);
    my ($plugin, @storage) = plugin_of($config, $id);
    return $plugin->$method(@storage, $name);
}

sub activate_storage {
    my ($config, $id) = @_;

    my ($plugin, @storage) = plugin_of($config, $id);
    die "storage '$id' is not online\n" if !$plugin->check_connection(@storage);
    $plugin->activate_storage(@storage);
}

# Returns the storages that are active. It asks one after the other.
sub active_storages {
    my ($config) = @_;

    return grep {
        my ($plugin, @storage) = plugin_of($config, $_);
        my $active = eval {
            activate_storage($config, $_);
            ($plugin->status(@storage, {}))[3];
        };
        warn $@ if $@;
        $active;
    } sort keys $config->{ids}->%*;
}

sub activate_volumes {
    my ($config, $volumes) = @_;

    activate_storage($config, (parse_volume_id($_))[0]) for @$volumes;
    call_for_volume('activate_volume', $config, $_) for @$volumes;
}

sub deactivate_volumes {
    my ($config, $volumes) = @_;

    my @failed;
    for my $volume (@$volumes) {
        eval { call_for_volume('deactivate_volume', $config, $volume) };
        my $error = $@ or next;
        warn $error;
        push @failed, $volume;
    }
    die "volume deactivation failed: @failed\n" if @failed;
}

sub path { return call_for_volume('path', @_) }
sub map_volume { return call_for_volume('map_volume', @_) }
sub qemu_blockdev_options { return call_for_volume('qemu_blockdev_options', @_) }

1;
