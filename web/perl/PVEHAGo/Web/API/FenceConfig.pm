package PVEHAGo::Web::API::FenceConfig;

# The routes that configure fencing.

use strict;
use warnings;

use base qw(PVE::RESTHandler);

1;
