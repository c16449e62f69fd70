package PVE::Notify;

# Appends each notification to a file that the test reads, as one line of JSON.

use strict;
use warnings;

use JSON;

sub common_template_data { return {} }

sub notify {
    my ($severity, $template, $data, $fields) = @_;

    my $line = JSON->new->canonical->utf8->encode({ severity => $severity, template => $template, data => $data });
    open(my $file, '>>', '/srv/shared/notifications') or die "notifications: $!\n";
    syswrite($file, "$line\n");
}

1;
