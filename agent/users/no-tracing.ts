// Keeps the programs of an app from looking into containers. A container can take any user id, and a process with the same one could open
// its files below /proc/PID/root, including a device file of its image that leads to a disk of the node.
//
// The kernel refuses that to a process in a Landlock domain, whatever the domain forbids. So it forbids as little as possible: since
// Linux 6.12, abstract sockets outside it, and since 5.19, new block devices and mounts. Each program has its own domain, so one from
// `orion exec` cannot trace the replica. Without Perl or Landlock, the program starts unchanged.

/** The system calls have the same numbers on all architectures. A domain with rules for files must permit moves between directories. */
const landlock = String.raw`
my ($create, $add, $restrict, $block, $refer) = (444, 445, 446, 1 << 11, 1 << 13);
my $version = syscall($create, 0, 0, 1);
if ($version >= 2) {
  my $handled = $version >= 6 ? pack("Q3", 0, 0, 1) : pack("Q", $block | $refer);
  my $rules = syscall($create, $handled, length $handled, 0);
  open my $top, "<", "/" or die "/: $!\n";
  my $moves = pack "Ql", $refer, fileno $top;
  ($version >= 6 || syscall($add, $rules, 1, $moves, 0) == 0) && syscall($restrict, $rules, 0) == 0 or die "Landlock: $!\n";
}
exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n";`;

/** The command that root puts before a program, after its mounts. */
export const noTracingPrefix: readonly string[] = [
  '/bin/sh',
  '-c',
  `! command -v perl > /dev/null || exec perl -e '${landlock}' -- "$@"; exec "$@"`,
  'orion',
];
