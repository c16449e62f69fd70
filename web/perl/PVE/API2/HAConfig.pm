# Installed by pve-ha-go-web.
#
# Proxmox VE has no hook for add-ons, so this shim takes the place of a module that
# pvedaemon, pveproxy and pvesh all load. Proxmox's own file is diverted to
# HAConfig.pm.distrib, where upgrades of pve-manager keep it current.
#
# An error here would stop all three programs. Everything else is therefore in other
# files, and is called only inside an eval. The maintainer scripts and 'ha-manager doctor'
# recognize the shim by its first line.
use strict;
use warnings;

require 'PVE/API2/HAConfig.pm.distrib';

{
    local ($@, $SIG{__DIE__});
    local $SIG{__WARN__} = sub { }; # a broken module must not clutter the output of pvesh

    my $report = sub { };
    eval {
        require PVEHAGo::Web::LoadStatus;
        $report = PVEHAGo::Web::LoadStatus::reporter();
    };
    eval {
        require PVEHAGo::Web;
        PVEHAGo::Web::load($report);
        1;
    } or do {
        my $error = $@;
        eval { $report->('module', $error) };
    };
}

1;
