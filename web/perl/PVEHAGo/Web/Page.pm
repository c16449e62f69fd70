package PVEHAGo::Web::Page;

# Adds the stylesheet and the script of pve-ha-go-web to the main page of the web interface.
# The page is served without a login, so nothing from the request goes into the tags.

use strict;
use warnings;

use PVEHAGo::Web::Command;

# The directory whose js and css pveproxy serves below /pve2.
our $DIRECTORY = '/usr/share/pve-manager';

# Only the main page loads this library; the consoles and the mobile page do not.
my $LIBRARY = qr{<script\b[^<>]*/pvemanagerlib\.js\b[^<>]*>\s*</script>};

# Returns the URL of a file. It changes whenever dpkg replaces the file, so that a browser
# does not use its cached copy after an upgrade.
my sub url {
    my ($file) = @_;

    my $changed = (stat "$DIRECTORY/$file")[10] // die "cannot find $DIRECTORY/$file: $!\n";
    return "/pve2/$file?ver=$changed";
}

my sub tags {
    return sprintf(
        qq{\n    <link rel="stylesheet" type="text/css" href="%s" />}
            . qq{\n    <script type="text/javascript" src="%s" data-backend="%s"></script>},
        url('css/pve-ha-go.css'),
        url('js/pve-ha-go.js'),
        PVEHAGo::Web::Command::backend() || 'none',
    );
}

# Inserts the tags into an HTTP::Response, which stays unchanged if they cannot be built.
my sub extend {
    my ($response) = @_;

    my $page = $response->content;
    return if $page !~ $LIBRARY;
    my $position = $+[0];
    substr($page, $position, 0, tags());
    $response->content($page);
    return;
}

# Dies if the hook will have no effect. This cannot be decided for a single request, where a
# page without the library may be a console.
my sub verify {
    my $path = "$DIRECTORY/index.html.tpl";
    open(my $file, '<', $path) or die "cannot read $path: $!\n";
    my $template = do { local $/; <$file> };
    die "$path does not load pvemanagerlib.js\n" if $template !~ $LIBRARY;
    tags();
    return;
}

# Wraps the function with which pveproxy builds its pages. Arguments, calling context,
# results and exceptions of that function pass through, whatever they are in a later release.
sub hook {
    my ($report) = @_;

    die "pveproxy has no function get_index\n" if !defined &PVE::Service::pveproxy::get_index;
    my $get_index = \&PVE::Service::pveproxy::get_index;

    no warnings qw(redefine prototype);
    *PVE::Service::pveproxy::get_index = sub {
        my @results = wantarray ? $get_index->(@_) : scalar $get_index->(@_);

        local ($@, $SIG{__DIE__});
        if (!eval { extend($results[0]); 1 }) {
            my $error = $@;
            eval { $report->('page', $error) };
        }
        return wantarray ? @results : $results[0];
    };
    verify();
    return;
}

1;
