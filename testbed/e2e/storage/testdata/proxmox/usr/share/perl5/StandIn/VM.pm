package StandIn::VM;

# Runs a VM in a real QEMU. The command line, the scope and the steps of a stop are those of
# QemuServer.pm in qemu-server 9.2.6; on Debian 12 it uses -drive, as Proxmox VE 8 does.

use strict;
use warnings;

use base qw(StandIn::Guest);

use IO::Select;
use IO::Socket::UNIX;
use JSON;
use Time::HiRes qw(sleep time);

use PVE::INotify;
use PVE::ProcFSTools;
use PVE::Storage;
use PVE::Tools;

sub directory { return 'qemu-server' }
sub program { return '/usr/sbin/qm' }
sub lock_file { return "/run/lock/qemu-server/lock-$_[0]->{id}.conf" }

sub file {
    my ($self, $extension) = @_;
    return "/var/run/qemu-server/$self->{id}.$extension";
}

# Returns the process ID, if there is a process.
sub runs {
    my ($self) = @_;

    my $pid = eval { 0 + PVE::Tools::file_get_contents($self->file('pid')) } // return 0;
    return PVE::ProcFSTools::check_process_running($pid) ? $pid : 0;
}

# Sends a command, and returns its result. QEMU serves one client at a time.
sub monitor {
    my ($self, $command, %arguments) = @_;

    my $failed = "VM $self->{id} qmp command '$command' failed";
    my $deadline = time() + 5;
    my $socket = IO::Socket::UNIX->new(Peer => $self->file('qmp'), Timeout => 5) // die "$failed - unable to connect\n";
    local $SIG{PIPE} = 'IGNORE';
    syswrite($socket, '{"execute":"qmp_capabilities"}' . encode_json({ execute => $command, arguments => \%arguments, id => 1 }));
    my $parser = JSON->new();
    while (time() < $deadline) {
        next if !IO::Select->new($socket)->can_read(0.5);
        sysread($socket, my $text, 65536) or die "$failed - client closed connection\n";
        my ($answer) = grep { $_->{id} } $parser->incr_parse($text);
        next if !$answer;
        die "$failed - $answer->{error}->{desc}\n" if $answer->{error};
        return $answer->{return};
    }
    die "$failed - got timeout\n";
}

my sub has_blockdev { return PVE::Tools::file_get_contents('/etc/debian_version') !~ m/\A12\./ }

# The controller of scsi0 with "scsihw: virtio-scsi-single".
my sub controller_arguments {
    my ($config) = @_;

    my @bridge = ('-device', 'pci-bridge,id=pci.3,chassis_nr=3,bus=pci.0,addr=0x5');
    my $controller = 'virtio-scsi-pci,id=virtioscsi0,bus=pci.3,addr=0x1';
    return (@bridge, '-device', $controller) if $config->{scsi0} !~ m/,iothread=1/;
    return ('-object', 'iothread,id=iothread-virtioscsi0', @bridge, '-device', "$controller,iothread=iothread-virtioscsi0");
}

my sub drive_arguments {
    my ($storages, $volume) = @_;

    my $protocol = PVE::Storage::qemu_blockdev_options($storages, $volume);
    if (!has_blockdev()) {
        my $path = PVE::Storage::path($storages, $volume);
        return ('-drive', "file=$path,if=none,id=drive-scsi0,format=raw,cache=none,aio=io_uring,detect-zeroes=on");
    }
    my %common = ('detect-zeroes' => 'on', discard => 'ignore', 'read-only' => JSON::false);
    my %direct = (%common, cache => { direct => JSON::true, 'no-flush' => JSON::false });
    $protocol->{aio} = 'io_uring' if $protocol->{filename};
    my $format = { %direct, driver => 'raw', 'node-name' => 'f0', file => { %direct, %$protocol, 'node-name' => 'e0' } };
    my $top = { %common, driver => 'throttle', 'node-name' => 'drive-scsi0', 'throttle-group' => 'throttle-drive-scsi0', file => $format };
    return ('-object', '{"id":"throttle-drive-scsi0","limits":{},"qom-type":"throttle-group"}', '-blockdev', encode_json($top));
}

# swtpm reaches even a volume of librbd through the kernel, and runs in the scope of the VM.
my sub tpm_commands {
    my ($self, $storages, $volume) = @_;

    my $state = PVE::Storage::map_volume($storages, $volume);
    my $socket = $self->file('swtpm');
    return (
        "swtpm socket --tpm2 --tpmstate backend-uri=file://$state,mode=0600 --ctrl type=unixio,path=$socket --terminate --daemon",
        '-chardev', "socket,id=tpmchar,path=$socket", '-tpmdev', 'emulator,id=tpmdev,chardev=tpmchar', '-device', 'tpm-tis,tpmdev=tpmdev',
    );
}

# The timeout for a small VM with one network card: QemuServer/Helpers.pm, config_aware_timeout. It kills only the
# process that waits for the daemon, so a QEMU that cannot open its disk stays. The emulated machine is too slow for it.
my sub start_timeout { return -e '/run/systemd/container' ? 35 : 0 }

sub start {
    my ($self, $config, @more) = @_;

    my $id = $self->{id};
    die "VM $id already running\n" if $self->runs();
    $config //= $self->config();
    my $storages = PVE::Storage::config();
    my ($disk, $tpm) = my @volumes = $self->volumes_of($config);
    PVE::Storage::activate_volumes($storages, \@volumes);
    my ($helper, @tpm) = $tpm ? tpm_commands($self, $storages, $tpm) : ('true');
    my ($mac) = $config->{net0} =~ m/\Avirtio=([^,]+)/;
    my @qemu = (
        '/usr/bin/kvm', '-id', $id, '-name', "vm$id", '-no-shutdown', '-nodefaults', '-nographic', '-m', $config->{memory},
        '-chardev', 'socket,id=qmp,path=' . $self->file('qmp') . ',server=on,wait=off', '-mon', 'chardev=qmp,mode=control',
        '-chardev', 'socket,id=qmp-event,path=/var/run/qmeventd.sock', '-mon', 'chardev=qmp-event,mode=control',
        '-pidfile', $self->file('pid'), '-daemonize', '-machine', 'type=pc,accel=tcg', @tpm,
        controller_arguments($config), drive_arguments($storages, $disk),
        '-device', 'scsi-hd,bus=virtioscsi0.0,channel=0,scsi-id=0,lun=0,drive=drive-scsi0,id=scsi0',
        '-netdev', "type=tap,id=net0,ifname=tap${id}i0,script=/usr/libexec/qemu-server/pve-bridge,downscript=no",
        '-device', "virtio-net-pci,mac=$mac,netdev=net0,bus=pci.0,addr=0x12,id=net0", @more,
    );
    local $ENV{STANDIN_BRIDGE} = $config->{net0} =~ s/.*\bbridge=([^,]+).*/$1/r;
    PVE::Tools::run_command([qw(systemctl stop), "$id.scope"], noerr => 1, errfunc => sub { });
    my @scope = (qw(systemd-run --quiet --collect --scope --slice=qemu --property=KillMode=process --property=SendSIGKILL=no), "--unit=$id");
    eval { PVE::Tools::run_command([@scope, 'sh', '-c', "$helper && exec \"\$@\"", 'sh', @qemu], timeout => start_timeout()) };
    die "start failed: $@" if $@;
    PVE::Tools::file_set_contents($self->file('cleanup'), '');
}

# Sends the command, and then ever harder signals.
sub stop {
    my ($self, $command, $timeout, $config) = @_;

    my $pid = $self->runs() or return;
    my $ended = eval {
        $self->monitor($command);
        $self->await_end($timeout);
    };
    if (!$ended) {
        warn "VM still running - terminating now with SIGTERM\n";
        kill('TERM', $pid);
        $ended = $self->await_end(10);
    }
    if (!$ended) {
        warn "VM still running - terminating now with SIGKILL\n";
        kill('KILL', $pid);
        sleep(1);
    }
    $self->clean_up($config // $self->config());
}

sub clean_up {
    my ($self, $config) = @_;

    return if !-e $self->file('cleanup');
    eval { $self->deactivate_volumes($config) };
    warn $@ if $@;
    unlink(map { $self->file($_) } qw(qmp pid cleanup));
}

# The first half of a live migration: QemuMigrate.pm, phase2.
sub transfer {
    my ($self, $remote, $address) = @_;

    my $uri = "tcp:$address:" . (60000 + $self->{id});
    $remote->($self->program(), 'incoming', $self->{id}, PVE::INotify::nodename(), $uri);
    $self->monitor('migrate', uri => $uri);
    my $status = '';
    while ($status !~ m/\A(?:completed|failed)\z/) {
        sleep(0.2);
        $status = $self->monitor('query-migrate')->{status};
    }
    die "online migrate failure\n" if $status eq 'failed';
}

# The second half: phase3_cleanup.
sub switch_over {
    my ($self, $remote, $config) = @_;

    $remote->($self->program(), 'resume', $self->{id});
    $self->stop('quit', 60, $config);
}

1;
