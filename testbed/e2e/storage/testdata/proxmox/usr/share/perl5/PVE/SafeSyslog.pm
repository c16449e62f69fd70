package PVE::SafeSyslog;

use strict;
use warnings;

use Sys::Syslog ();

sub initlog { Sys::Syslog::openlog($_[0], 'pid', 'daemon') }

sub syslog { Sys::Syslog::syslog(@_) }

1;
