package PVE::INotify;

use strict;
use warnings;

use POSIX ();

sub inotify_init { }

sub nodename { return (POSIX::uname())[1] }

1;
