package PVE::RPCEnvironment;
use PVE::Recorder;

my $environment;

sub get { $environment // die "REST environment not initialized\n" }

sub init {
    my ($class, $type) = @_;
    $SIG{CHLD} = sub { local ($!, $?); PVE::Recorder::task_ended() while waitpid(-1, 1) > 0 };
    PVE::Recorder::line("environment $type");
    return $environment = bless {}, $class;
}
sub init_request { PVE::Recorder::line('init_request') }
sub set_language { PVE::Recorder::line('set_language ' . ($_[1] // '')) }
sub set_user { PVE::Recorder::line("set_user $_[1]") }
1;
