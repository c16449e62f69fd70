package PVE::Storage::LVMPlugin;

# A volume group on a shared disk: LVMPlugin.pm of pve-storage 9.1.7. A container has no device
# mapper. It uses the file behind the logical volume instead, so that it can take over a VM.

use strict;
use warnings;

use base qw(PVE::Storage::Plugin);

use PVE::Tools;

my sub in_container { return -e '/run/systemd/container' }

# A failure of vgs is only a warning.
my sub has_group {
    my ($storage) = @_;

    return 1 if in_container();
    my @groups;
    my $collect = sub { push @groups, split(' ', $_[0]) };
    eval { PVE::Tools::run_command([qw(/sbin/vgs --noheadings --options vg_name)], outfunc => $collect) };
    warn $@ if $@;
    return grep { $_ eq $storage->{vgname} } @groups;
}

sub status {
    my ($class, $id, $storage) = @_;
    return has_group($storage) ? (2, 1, 1, 1) : undef;
}

# It also succeeds if the volume group is missing.
sub activate_storage {
    my ($class, $id, $storage) = @_;

    return if has_group($storage);
    eval { PVE::Tools::run_command([qw(/sbin/vgscan --ignorelockingfailure --mknodes)], outfunc => sub { }) };
    warn $@ if $@;
}

sub path {
    my ($class, $id, $storage, $name) = @_;

    my ($owner) = $name =~ m/\Avm-(\d+)-/;
    return in_container() ? "/srv/shared/disk-$owner" : "/dev/$storage->{vgname}/$name";
}

sub activate_volume {
    my ($class, @volume) = @_;

    return if in_container();
    PVE::Tools::run_command(['/sbin/lvchange', $_, $class->path(@volume)]) for qw(-aey --refresh);
}

sub deactivate_volume {
    my ($class, @volume) = @_;

    my $path = $class->path(@volume);
    PVE::Tools::run_command([qw(/sbin/lvchange -aln), $path]) if -b $path;
}

1;
