package PVE::JSONSchema;

# Stand-in for the schemas of pve-common. It has the pitfalls of the real JSONSchema.pm: a
# pattern is anchored without a group, so that 'a|b' accepts 'ax'; a trailing newline passes
# every pattern; and defaults are never filled in.

use strict;
use warnings;

use Exporter 'import';
use JSON ();

use PVE::Exception qw(raise);

our @EXPORT_OK = qw(get_standard_option);

my %KEYWORDS = map { $_ => 1 } qw(
    type optional enum pattern format minimum maximum minLength maxLength default
    description typetext items properties additionalProperties links
);
my %REFERENCES = (object => 'HASH', array => 'ARRAY');
my %SCALARS = (
    string => qr/^/,
    boolean => qr/^[01]\z/,
    integer => qr/^[-+]?\d+$/,
    number => qr/^[-+]?\d*\.?\d+(?:e[-+]?\d+)?$/i,
    null => qr/(*FAIL)/,
);

sub get_standard_option {
    my ($name, $overrides) = @_;

    die "no such standard option '$name'\n" if $name ne 'pve-node';
    return { type => 'string', format => $name, description => 'The cluster node name.', %{ $overrides // {} } };
}

# Dies if a schema has anything that this stand-in would not enforce.
sub validate_schema {
    my ($schema) = @_;

    $KEYWORDS{$_} or die "unknown schema keyword '$_'\n" for keys %$schema;
    die "unknown format '$schema->{format}'\n" if ($schema->{format} // 'pve-node') ne 'pve-node';
    validate_schema($_) for grep { ref } @$schema{qw(items additionalProperties)}, values %{ $schema->{properties} // {} };
    return;
}

sub has_type {
    my ($value, $type) = @_;

    return 1 if $type eq 'any';
    return $type eq 'boolean' if JSON::is_bool($value);
    return ref $value eq $REFERENCES{$type} if $REFERENCES{$type};
    return !ref $value && $value =~ $SCALARS{$type};
}

sub scalar_error {
    my ($value, $schema) = @_;

    my ($enum, $pattern, $min, $max, $shortest, $longest) = @$schema{qw(enum pattern minimum maximum minLength maxLength)};
    return "value '$value' does not have a value in the enumeration '" . join(', ', @$enum) . "'"
        if $enum && !grep { $_ eq $value } @$enum;
    return "invalid format - value does not look like a valid node name\n"
        if $schema->{format} && $value !~ /^(?!-)[a-zA-Z0-9-]+(?<!-)$/;
    return 'value does not match the regex pattern' if $pattern && $value !~ /^$pattern$/;
    return "value may only be $longest characters long" if defined $longest && length $value > $longest;
    return "value must be at least $shortest characters long" if defined $shortest && length $value < $shortest;
    return "value must have a maximum value of $max" if defined $max && $value > $max;
    return "value must have a minimum value of $min" if defined $min && $value < $min;
    return;
}

sub object_errors {
    my ($object, $schema, $path) = @_;

    my %names = (%$object, %{ $schema->{properties} // {} });
    my @errors;
    for my $name (keys %names) {
        my $place = $path ? "$path.$name" : $name;
        my $rule = $schema->{properties}{$name} // $schema->{additionalProperties} // 1;
        if (ref $rule) {
            push @errors, errors($object->{$name}, $rule, $place);
        } elsif (!$rule) {
            push @errors, $place, 'property is not defined in schema and the schema does not allow additional properties';
        }
    }
    return @errors;
}

# Returns pairs of a path and a message.
sub errors {
    my ($value, $schema, $path) = @_;

    my $type = $schema->{type} // 'any';
    if (!defined $value) {
        return $schema->{optional} || $type eq 'null' ? () : ($path, 'property is missing and it is not optional');
    }
    return ($path, "type check ('$type') failed - got " . (ref $value || "'$value'")) if !has_type($value, $type);
    return object_errors($value, $schema, $path) if ref $value eq 'HASH';
    return map { errors($value->[$_], $schema->{items} // {}, $path . "[$_]") } keys @$value if ref $value eq 'ARRAY';
    return map { ($path, $_) } scalar_error($value, $schema);
}

sub validate {
    my ($value, $schema, $message) = @_;

    my %errors = errors($value, $schema, '');
    raise($message // "Parameter verification failed.\n", code => 400, errors => \%errors) if %errors;
    return 1;
}

1;
