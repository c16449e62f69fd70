package PVEHAGo::Web::Slots;

# Keeps one worker of pvedaemon available for Proxmox VE's own requests.
#
# pvedaemon has three workers, which also handle logins, and a command blocks its worker. Only two
# commands may therefore run at a time. Each holds a slot, which is a locked file whose modification
# time shows when the command began.
#
# A third request waits for a slot, because commands normally end within a second. Waiting blocks
# the last worker, so requests are refused without waiting once both commands have proved slow.

use strict;
use warnings;

use Fcntl qw(LOCK_EX LOCK_NB O_CREAT O_WRONLY);
use Time::HiRes qw(sleep stat time);

use PVE::Exception qw(raise);

my $DIRECTORY = '/run/pve-ha-go-web';
my $SLOTS = 2;
my $SLOW = 5; # seconds
my $POLL = 0.01; # seconds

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

# Returns a handle that holds a slot until it goes out of scope.
sub acquire {
    mkdir($DIRECTORY, 0755); # If the directory is still missing, open_slot reports it.
    my @slots = map { open_slot($_) } 1 .. $SLOTS;

    # A slot that has just been taken still shows the time of the previous command, so one
    # observation is not enough for a refusal.
    my $seen_slow = 0;
    for (1 .. $SLOW / $POLL) {
        for my $slot (@slots) {
            next if !flock($slot, LOCK_EX | LOCK_NB);
            utime(undef, undef, $slot);
            return $slot;
        }
        $seen_slow++ if !grep { !is_slow($_) } @slots;
        last if $seen_slow == 3;
        sleep($POLL);
    }
    raise("earlier pve-ha-go requests are still running on this node; try again shortly\n",
        code => 503);
}

1;
