package PVE::INotify;

# Stand-in for INotify.pm of pve-common.

use strict;
use warnings;

use POSIX ();

sub nodename { return (POSIX::uname())[1] =~ s/\..*//r }

1;
