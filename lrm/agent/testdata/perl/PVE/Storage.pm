package PVE::Storage;

# The plugins of other vendors are read once, when this module is loaded, and one
# that is broken costs only a warning (PVE/Storage.pm). A VM on a storage of a type
# that is not loaded does not start; seen with pve-storage 9.1.7.
#
#     STORAGE       the name of the plugin that the guest needs

use PVE::Storage::Plugin;

for my $file (glob((__FILE__ =~ s/\.pm$//r) . '/Custom/*.pm')) {
    eval { require($file =~ s!.*/(PVE/)!$1!r) } or warn "Error loading storage plugin: $@";
}

# Each storage is named after its type.
sub config { +{} }
sub storage_config { +{ type => $_[1] } }

sub activate {
    die "storage 'two' does not exist\n" if $ENV{STORAGE} && !$INC{"PVE/Storage/Custom/$ENV{STORAGE}.pm"};
}
1;
