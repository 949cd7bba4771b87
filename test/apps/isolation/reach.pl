# A server that records who reaches it, and its client. It uses no module, so that an image needs only the program perl.
#
#   reach.pl serve NAME DIRECTORY    Answers with NAME on port 7000, and appends each request to DIRECTORY/arrivals.
#                                    While DIRECTORY/NAME.probes exists, it also sends those probes five times a second.
#   reach.pl probe NAME PROBE...     Sends all probes at once, and prints each response.
#
# A probe is `tcp|udp HOST PORT`. The host `link-INDEX` stands for all IPv6 link-local addresses on that interface.
# A line of output or of `arrivals` is `SERVER CLIENT PROBE`.

my ($mode, $name, @rest) = @ARGV;
my ($INET, $INET6, $STREAM, $DGRAM, $NONBLOCK, $NOSIGNAL) = (2, 10, 1, 2, 2048, 0x4000);
$| = 1;

sub bits_of { my $bits = ''; vec($bits, fileno $_, 1) = 1 for @_; $bits }
sub has { vec $_[0], fileno $_[1], 1 }
sub append { open my $file, '>>', $_[0] or die "$_[0]: $!"; syswrite $file, $_[1] }

sub serve {
  my ($directory) = @_;
  $SIG{TERM} = sub { exit };
  keep_probing("$directory/$name.probes") unless fork;
  my ($tcp, $udp) = map {
    socket my $socket, $INET6, $_ | $NONBLOCK, 0 or die "socket: $!";
    bind $socket, pack 'S n x24', $INET6, 7000 or die "bind: $!";
    $socket;
  } $STREAM, $DGRAM;
  listen $tcp, 1024;
  my $record = sub { append "$directory/arrivals", "$name $_[0]\n"; $name };
  my @clients;
  while (1) {
    select(my $readable = bits_of($tcp, $udp, @clients), undef, undef, undef) > 0 or next;
    @clients = grep {
      my ($isReadable, $request) = has $readable, $_;
      send $_, $record->($request), $NOSIGNAL if $isReadable && sysread $_, $request, 200;
      !$isReadable;
    } @clients;
    while (accept my $client, $tcp) { push @clients, $client }
    while (my $sender = recv $udp, my $request, 200, 0) { send $udp, $record->($request), 0, $sender }
  }
}

sub keep_probing {
  my ($path, $parent) = (@_, getppid);
  while (getppid == $parent) {
    my $file;
    probe(0.1, open($file, '<', $path) ? split /\n/, join '', <$file> : ());
    select undef, undef, undef, 0.1;
  }
  exit;
}

# Names are looked up in parallel, since a missing one may take a second.
sub resolve {
  my (%addresses, %lookups);
  for my $host (@_) {
    if ($host =~ /^[\d.]+$/) { $addresses{$host} = pack 'C4', split /\./, $host }
    elsif ($host !~ /^link-/ && !$lookups{$host} && !open $lookups{$host}, '-|') {
      print scalar gethostbyname $host;
      exit;
    }
  }
  read $lookups{$_}, $addresses{$_}, 4 for keys %lookups;
  %addresses;
}

sub start {
  my ($protocol, $target, $address) = @_;
  socket my $socket, unpack('S', $address), ($protocol eq 'tcp' ? $STREAM : $DGRAM) | $NONBLOCK, 0 or die "socket: $!";
  my $request = "$name $protocol $target";
  $protocol eq 'tcp' ? connect $socket, $address : send $socket, $request, 0, $address;
  { socket => $socket, request => $request, isConnecting => $protocol eq 'tcp' };
}

# Returns the responses, once nothing has happened for `$seconds`.
sub probe {
  my ($seconds, @probes) = @_;
  my %addresses = resolve map { (split)[1] } @probes;
  my (@open, @responses);
  for (@probes) {
    my ($protocol, $host, $port) = split;
    my $address = $host =~ /^link-(\d+)$/ ? pack 'S n x4 n x12 n L', $INET6, $port, 0xff02, 1, $1
      : $addresses{$host} && pack 'S n a4 x8', $INET, $port, $addresses{$host};
    push @open, start $protocol, "$host $port", $address if $address;
  }
  while (1) {
    my $readable = bits_of map { $_->{socket} } @open;
    my $writable = bits_of map { $_->{socket} } grep { $_->{isConnecting} } @open;
    select($readable, $writable, undef, $seconds) > 0 or return @responses;
    @open = map {
      my ($socket, $request) = @$_{'socket', 'request'};
      my ($sender, $server);
      if (has $writable, $socket) { $_->{isConnecting} = 0; send($socket, $request, $NOSIGNAL) ? $_ : () }
      elsif (!has $readable, $socket) { $_ }
      else {
        $sender = recv $socket, $server, 200, 0;
        push @responses, "$server $request\n" if $server;
        # A multicast has several responses. TCP has no multicast, so it goes to each sender.
        $request =~ / udp (link-.*)/ ? ($_, start 'tcp', "$1", $sender) : ();
      }
    } @open;
  }
}

$mode eq 'serve' ? serve @rest : print probe 1, @rest;
