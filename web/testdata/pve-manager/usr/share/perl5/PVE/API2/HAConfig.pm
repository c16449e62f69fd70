package PVE::API2::HAConfig;

# Stand-in for the module that pve-ha-go-web diverts. As in pve-manager, its index is a fixed list.

use strict;
use warnings;

use parent 'PVE::RESTHandler';

__PACKAGE__->register_method({
    path => '',
    method => 'GET',
    permissions => { check => ['perm', '/', ['Sys.Audit']] },
    code => sub { [map { { id => $_ } } qw(status resources groups rules)] },
});

1;
