package PVEHAGo::Web::Slots;

# Keeps reads from occupying all workers of pvedaemon.
#
# pvedaemon has three workers, which also handle logins, and a command blocks its worker. Only two
# reads may therefore run at a time. Each holds a slot, which is a locked file whose modification
# time shows when the command began. A read that may hang can only use the first slot, so that the
# others are still answered.
#
# A further read waits for a slot, because commands normally end within a second. Waiting blocks a
# worker too. So the read is refused once the commands in its slots have proved slow, or when a
# change finds no worker.

use strict;
use warnings;

use Fcntl qw(LOCK_EX LOCK_NB O_CREAT O_WRONLY);
use Time::HiRes qw(sleep stat time);

use PVE::Exception qw(raise);

use PVEHAGo::Web::Priority;

my $DIRECTORY = '/run/pve-ha-go-web';
my $SLOW = 5; # seconds
my $POLL = 0.01; # seconds

# The seconds within which a free worker normally takes a change. Until then, reads only pause.
my $GIVE_WAY = 0.5;

my sub open_slot {
    my ($number) = @_;

    sysopen(my $slot, "$DIRECTORY/slot$number", O_WRONLY | O_CREAT, 0600)
        or die "cannot write to $DIRECTORY: $!\n";
    return $slot;
}

my sub is_slow {
    my ($slot) = @_;

    my $began = (stat($slot))[9];
    return time() - $began > $SLOW;
}

my sub refuse {
    my ($reason) = @_;
    raise("$reason on this node; try again shortly\n", code => 503);
}

my sub take_any {
    my (@slots) = @_;

    for my $slot (@slots) {
        next if !flock($slot, LOCK_EX | LOCK_NB);
        utime(undef, undef, $slot);
        return $slot;
    }
    return undef;
}

# Returns a handle that holds a slot until it goes out of scope.
sub acquire {
    my ($may_hang) = @_;

    mkdir($DIRECTORY, 0755); # If the directory is still missing, open_slot reports it.
    my @slots = map { open_slot($_) } $may_hang ? (1) : (2, 1);

    # A slot that has just been taken still shows the time of the previous command, so one
    # observation is not enough for a refusal.
    my $seen_slow = 0;
    for (1 .. $SLOW / $POLL) {
        my $change_has_waited = PVEHAGo::Web::Priority::longest_wait();
        if (defined($change_has_waited)) {
            refuse('a change is waiting') if $change_has_waited > $GIVE_WAY;
        } else {
            my $slot = take_any(@slots);
            return $slot if $slot;
            $seen_slow++ if !grep { !is_slow($_) } @slots;
            last if $seen_slow == 3;
        }
        sleep($POLL);
    }
    refuse('earlier pve-ha-go requests are still running');
}

1;
