package PVE::AccessControl;

# Stand-in for pve-access-control with fixed users. Each has one role on /, the same password,
# and a token named "test" with the privileges of the user. Tickets are not signed.

use strict;
use warnings;

use PVE::Exception qw(raise raise_perm_exc);

my $PASSWORD = 'test-password';
my $TOKEN_SECRET = '00000000-0000-4000-8000-000000000000';

my @AUDITOR = qw(Sys.Audit VM.Audit);
my @ADMINISTRATOR = (@AUDITOR, qw(Sys.Console Sys.Modify Sys.PowerMgmt Sys.Syslog VM.Migrate VM.PowerMgmt));
my %PRIVILEGES = (
    'root@pam' => \@ADMINISTRATOR,
    'admin@pve' => \@ADMINISTRATOR,
    'auditor@pve' => \@AUDITOR,
    'console@pve' => [qw(Sys.Audit Sys.Console)],
    'modify@pve' => [qw(Sys.Audit Sys.Modify)],
    'nobody@pve' => [],
);

sub ticket_user {
    my ($text) = @_;

    my ($user) = ($text // '') =~ /PVE:([^:]+):ticket/;
    return $user && $PRIVILEGES{$user} ? $user : '';
}

# The capabilities are grouped as by compute_api_permission in RPCEnvironment.pm: "dc" lacks Sys.Console.
sub capabilities {
    my ($user) = @_;

    my %groups = (dc => qr/^Sys\.(Audit|Modify)/, nodes => qr/^Sys\./, vms => qr/^VM\./);
    for my $group (values %groups) {
        $group = { map { $_ => 1 } grep { $_ =~ $group } @{ $PRIVILEGES{$user} } };
    }
    return \%groups;
}

# A valid ticket is accepted as the password, which is how the page renews it.
sub login {
    my ($user, $password) = @_;

    raise("authentication failure\n", code => 401)
        if !$PRIVILEGES{$user} || ($password ne $PASSWORD && ticket_user($password) ne $user);
    return { username => $user, ticket => "PVE:$user:ticket", CSRFPreventionToken => "csrf:$user", cap => capabilities($user) };
}

# Returns the user or token of a request. Only a change with a ticket needs the CSRF token.
sub authenticate {
    my ($method, $headers) = @_;

    my ($owner) = ($headers->{authorization} // '') =~ /^PVEAPIToken=(.+)!test=$TOKEN_SECRET$/;
    return "$owner!test" if $owner && $PRIVILEGES{$owner};

    my $user = ticket_user($headers->{cookie}) or raise("No ticket\n", code => 401);
    raise("Permission denied - invalid csrf token\n", code => 401)
        if $method ne 'GET' && ($headers->{csrfpreventiontoken} // '') ne "csrf:$user";
    return $user;
}

# A route without permissions is for root@pam only.
sub authorize {
    my ($user, $permissions) = @_;

    return if $user eq 'root@pam';
    raise_perm_exc('user != root@pam') if !$permissions;
    return if ($permissions->{user} // '') =~ /^(all|world)$/;

    my ($kind, $path, $needed, @options) = @{ $permissions->{check} };
    die "the stand-in does not know this permission check\n" if $kind ne 'perm' || @options;
    my %granted = map { $_ => 1 } @{ $PRIVILEGES{ $user =~ s/!.*//r } };
    $granted{$_} or raise_perm_exc("$path, $_") for @$needed;
    return;
}

1;
