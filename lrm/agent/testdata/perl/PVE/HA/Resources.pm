package PVE::HA::Resources;

# The base of the resource plugins. Up to pve-ha-manager 5.2.5 they have neither of
# these methods (PVEVM.pm of 4.0.7 and 5.2.0); 5.2.8 has both (PVEVM.pm, PVECT.pm).
#
#     OLD_PLUGINS   they are those of 5.2.5
#     OLD_NODE      this target is refused
#     MISFIT        they are newer than the modules of the guests
#     MORE_OPTIONS  further options, as a later release may have; with commas

use strict;
use warnings;

use PVE::Recorder;

return 1 if $ENV{OLD_PLUGINS};

*migrate_json_properties = sub {
    my ($class) = @_;
    my %options = PVE::Recorder::migrate_options($class->type());
    return { %options, sid => { type => 'string' }, node => { type => 'string' } };
};

*assert_migration_target = sub {
    my ($class, $env, $id, $target, $online) = @_;
    PVE::Recorder::line(join(' ', 'plugin', $class->type(), 'on', $env->nodename(), 'checks', $id, $target, $online));
    PVE::QemuConfig->has_stored_identity($id) if $ENV{MISFIT};
    $env->log('warning', "$ENV{WARN}\n") if $ENV{WARN}; # as check_running of a VM does
    return if $target ne ($ENV{OLD_NODE} // '');
    die "node '$target' runs Proxmox VE 9.2.1, keeping the guest identity requires 9.2.33 or newer - upgrade the node first\n";
};

1;
