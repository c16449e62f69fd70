package PVE::Exception;

# Stand-in for the exceptions of pve-common, with the status codes and texts of its Exception.pm.

use strict;
use warnings;

use Exporter 'import';
use overload '""' => \&as_text, fallback => 1;

our @EXPORT_OK = qw(raise raise_param_exc raise_perm_exc);

sub as_text {
    my ($self) = @_;

    my $errors = $self->{errors} // {};
    my $headline = join(' ', $self->{code} // (), $self->{msg} =~ s/\n?\z/\n/r);
    return join('', $headline, map { "$_: $errors->{$_}\n" } sort keys %$errors);
}

sub raise {
    my ($message, %fields) = @_;
    die bless({ %fields, msg => $message });
}

sub raise_param_exc {
    my ($errors) = @_;
    raise("Parameter verification failed.\n", code => 400, errors => $errors);
}

sub raise_perm_exc {
    my ($detail) = @_;
    raise('Permission check failed' . ($detail ? " ($detail)" : '') . "\n", code => 403);
}

1;
