package PVEHAGo::Web;

# The loader of pve-ha-go-web, which the shim PVE/API2/HAConfig.pm calls. It changes nothing
# in Proxmox's API before all modules have compiled, and extends the page only if the routes
# that the page needs are there.

use strict;
use warnings;

use PVEHAGo::Web::API;
use PVEHAGo::Web::Page;

my $hook_page;

# Proxmox's index of /cluster/ha is a fixed list, so "pvesh ls" would not show the routes.
my sub extend_index {
    my $routes = PVE::API2::HAConfig->method_attributes();
    my ($index) = grep { $_->{path} eq '' && ($_->{method} // '') eq 'GET' } @$routes;
    my $list = ($index // {})->{code} or return;
    $index->{code} = sub {
        my $entries = $list->(@_);
        return ref($entries) eq 'ARRAY' ? [@$entries, { id => 'pve-ha-go' }] : $entries;
    };
    return;
}

# Mounts the routes. $report is a function from PVEHAGo::Web::LoadStatus::reporter.
sub load {
    my ($report) = @_;

    PVE::API2::HAConfig->register_method({ subclass => 'PVEHAGo::Web::API', path => 'pve-ha-go' });
    extend_index();
    $report->('ok');

    return if !$INC{'PVE/Service/pveproxy.pm'};
    $report->('page', 'pveproxy loads the API too late for the page to be extended')
        if ${^GLOBAL_PHASE} ne 'START';
    $hook_page = sub {
        eval { PVEHAGo::Web::Page::hook($report); 1 } or $report->('page', $@);
    };
    return;
}

# pveproxy loads the API before its own get_index is compiled, so the hook has to wait for
# the end of compilation. Programs that load the API at run time skip this block, and Perl
# would warn about that. The shim's eval does not cover the block.
no warnings 'void';
INIT {
    local ($@, $SIG{__DIE__});
    eval { $hook_page->() } if $hook_page;
}

1;
