# Prints the routes of pve-ha-go-web as JSON. Run it in the directory web.

use strict;
use warnings;

use lib qw(perl testdata/pve-manager/usr/share/perl5);

use JSON::PP qw(encode_json);

# JSON is not part of Perl, and only a call of a route needs it.
BEGIN { $INC{'JSON.pm'} = __FILE__ }
sub JSON::import { return }

use PVEHAGo::Web::API;

sub routes {
    my ($class, $above) = @_;

    return map {
        my $path = "$above/$_->{path}" =~ s{/$}{}r;
        $_->{subclass}
            ? routes($_->{subclass}, $path)
            : { path => $path, $_->%{qw(method parameters permissions returns)} };
    } ($class->method_attributes() // [])->@*;
}

print encode_json([routes('PVEHAGo::Web::API', '/cluster/ha/pve-ha-go')]);
