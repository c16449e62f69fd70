package PVE::Tools;
sub upid_encode { $_[0]->{upid} }
sub upid_read_status { $ENV{STATUS} // 'OK' }

# It runs nothing, and knows only ssh.
#
#     UNREACHABLE   the address to which ssh has no route
sub run_command {
    my ($command, %param) = @_;
    PVE::Recorder::line("@$command");
    return if !grep { $_ eq "root\@$ENV{UNREACHABLE}" } @$command;
    $param{errfunc}->("ssh: connect to host $ENV{UNREACHABLE} port 22: No route to host") if $param{errfunc};
    die "command '@$command' failed: exit code 255\n";
}
1;
