// The schema of a service's container options and devices, and of the mounts of containers and WebAssembly programs.

import { z } from 'zod';
import { lanSchema } from '../network/lan-schema.ts';
import { lanLimits } from '../network/lan.ts';

export const propagations = ['private', 'shared', 'rshared', 'slave', 'rslave'] as const;

export const shareTypes = ['nfs', 'nfs4', 'cifs', 'smb3'] as const;

export const mountSchema = z.strictObject({
  source: z.string().describe('Absolute path on the node.'),
  target: z.string().describe('Absolute path at which the program sees it.'),
  readOnly: z.literal(true).optional().describe('Mounts it read-only. Absent: writable.'),
  shared: z
    .literal(true)
    .optional()
    .describe(
      'Every node has the same files, as with NFS. Absent: a writable mount binds a replica to its node.',
    ),
  remote: z
    .literal(true)
    .optional()
    .describe('With `shared`: only nodes on which the source is on a network file system will do.'),
  optional: z
    .literal(true)
    .optional()
    .describe('A container runs without it on a node that lacks the source. It binds no replica.'),
  relabel: z
    .enum(['shared', 'private'])
    .optional()
    .describe('The engine gives the source an SELinux label for all containers (:z), or for this one (:Z).'),
  propagation: z.enum(propagations).optional().describe('How mounts below it propagate. Absent: rprivate.'),
});

/** Entries in one list or map of options. */
const entriesMax = 128;

/** Not `regex`: it would put lookaheads and Unicode classes into the OpenAPI document, which many tools cannot read. */
const matching = (pattern: RegExp, message: string): z.ZodString =>
  z
    .string()
    .max(1_024)
    .refine((text) => pattern.test(text), message);

const listOf = <T extends z.ZodType>(item: T): z.ZodOptional<z.ZodArray<T>> =>
  z.array(item).max(entriesMax).optional();

const mapOf = <T extends z.ZodType>(key: z.ZodString, value: T): z.ZodOptional<z.ZodRecord<z.ZodString, T>> =>
  z
    .record(key, value)
    .refine((map) => Object.keys(map).length <= entriesMax, `at most ${entriesMax} entries`)
    .optional();

export const hostSchema = matching(/^\w[\w.-]{0,252}$/, 'a host name has letters, digits, and . _ -');
const addressSchema = z.union([z.ipv4(), z.ipv6()], { error: 'must be an IP address' });
const capabilitySchema = matching(/^[A-Za-z][A-Za-z_]*$/, 'a Linux capability, such as NET_ADMIN, or ALL');
const lineSchema = z
  .string()
  .max(4_096)
  .refine((text) => !/[\0\p{Surrogate}]/u.test(text), 'it holds NUL or half of a surrogate pair');

const extraHostSchema = z.string().refine((entry) => {
  const [, host, address] = /^([^:]*):(.*)$/.exec(entry) ?? [];
  return (
    hostSchema.safeParse(host).success &&
    (address === 'host-gateway' || addressSchema.safeParse(address).success)
  );
}, 'write HOST:IP, or HOST:host-gateway for the address of the node');

/** Other options, such as `bind`, would make it something other than a tmpfs. */
const tmpfsOption =
  /^(r[ow]|(no)?(exec|suid|dev|atime|diratime)|relatime|(size|mode|[ug]id|nr_inodes)=\d+[kmg%]?)$/i;

const tmpfsSchema = matching(
  /^(?!.*\/\.\.(\/|:|$))\/+[^/,:\p{C}][^,:\p{C}]*(:[^:]+)?$/u,
  'write PATH or PATH:OPTIONS, with an absolute path, such as /run:size=64m',
).refine(
  (entry) => (entry.split(':')[1]?.split(',') ?? []).every((option) => tmpfsOption.test(option)),
  'its options are size, mode, uid, gid, nr_inodes, and flags such as ro and exec: write /run:size=64m,mode=1777',
);

/** `locks` is missing because agents mark the processes of a replica with it. */
const ulimitNames =
  'core cpu data fsize memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(' ');

const ulimitValueSchema = z.int().min(-1);

const ulimitSchema = z.union(
  [
    ulimitValueSchema,
    z
      .strictObject({
        soft: ulimitValueSchema.describe('The limit at the start.'),
        hard: ulimitValueSchema.describe('How far the program may raise it.'),
      })
      .refine(({ soft, hard }) => hard === -1 || (soft !== -1 && soft <= hard), 'soft is above hard'),
  ],
  { error: 'a whole number, -1 for no limit, or { soft, hard }' },
);

const devicePath = /^(?!.*\/\.\.?(\/|$))(\/[^/,\p{C}]+)+$/u;

const deviceSchema = z.strictObject({
  source: matching(devicePath, 'the path of a device, such as /dev/ttyUSB0')
    .startsWith('/dev/', 'devices are below /dev')
    .describe('A device on the node, a link to one, or a directory of devices.'),
  target: matching(devicePath, 'an absolute path, without .. and without commas')
    .optional()
    .describe('Path at which a container sees it. Absent: the same.'),
  optional: z.literal(true).optional().describe('A container runs without it on a node that lacks it.'),
});

const shareSchema = z.strictObject({
  type: z.enum(shareTypes).describe('Its file system.'),
  device: matching(/^\P{C}+$/u, 'a share, such as :/export or //nas/films').describe(
    'The share, as for the `local` driver of the engine.',
  ),
  options: matching(/^\P{C}+$/u, 'mount options, such as addr=192.168.1.5,ro')
    .optional()
    .describe('Mount options, with commas between them.'),
  password: z.string().optional().describe('Name of the secret for the option `password`.'),
  target: matching(devicePath, 'an absolute path, without .. and without commas').describe(
    'Path at which the program sees it.',
  ),
  readOnly: z.literal(true).optional().describe('Mounts it read-only. Absent: writable.'),
  noCopy: z.literal(true).optional().describe('An empty share does not get the files of the image.'),
});

export const devicesSchema = listOf(deviceSchema).describe(
  'Devices that it uses, such as /dev/ttyUSB0. It runs only on nodes that have them.',
);

export const containerSchema = z.strictObject({
  pull: z
    .enum(['always', 'never'])
    .optional()
    .describe('When to pull the image. Absent: when the node does not have it.'),
  credentials: z
    .string()
    .optional()
    .describe('Name of the secret with USER:PASSWORD for the registry. Absent: it needs none.'),
  user: z
    .string()
    .optional()
    .describe('User, or user:group, that the program runs as. Absent: that of the image.'),
  healthcheck: z
    .literal(false)
    .optional()
    .describe("false: ignore the image's HEALTHCHECK. Absent: it applies unless `health` has a check."),
  // These need the capability `level3` (container-options.ts).
  aliases: listOf(hostSchema).describe('Further names under which the containers of its app reach it.'),
  hostname: hostSchema.max(64).optional().describe('Its host name. Absent: that of the replica.'),
  network: matching(/^(host|none|service:.+)$/, 'write host, none or service:NAME')
    .optional()
    .describe(
      "host, none, or service:NAME for that of another container. Absent: its app's, or its own; host if it has ports and none has a `target`.",
    ),
  pid: matching(/^(host|service:.+)$/, 'write host or service:NAME')
    .optional()
    .describe('host or service:NAME: it sees the processes of its node, or of another container.'),
  ipc: matching(/^(host|service:.+)$/, 'write host or service:NAME')
    .optional()
    .describe('host or service:NAME: it shares memory with its node, or with another container.'),
  capAdd: listOf(capabilitySchema).describe('Linux capabilities to add, such as NET_ADMIN.'),
  capDrop: listOf(capabilitySchema).describe('Linux capabilities to drop, or ALL.'),
  privileged: z.boolean().optional().describe('Gives it all capabilities and all devices of its node.'),
  groups: listOf(matching(/^\w[\w.-]*$/, 'the name or number of a group')).describe(
    'Further groups of its user: numbers, or names in the image.',
  ),
  sysctls: mapOf(
    matching(/^\w+([./][\w-]+)+$/, 'a kernel parameter, such as net.ipv4.ip_forward'),
    lineSchema,
  ).describe('Kernel parameters of its namespaces.'),
  securityOptions: listOf(
    matching(/^[a-z-]+([=:]\P{C}+)?$/u, 'an option such as no-new-privileges or seccomp=unconfined'),
  ).describe('Security options of the engine, such as seccomp=unconfined.'),
  shmSize: z.int().min(1).optional().describe('Size of /dev/shm. Absent: 64Mi.'),
  tmpfs: listOf(tmpfsSchema).describe('Directories in memory, each PATH or PATH:OPTIONS.'),
  readOnly: z.boolean().optional().describe('Makes the files of the image read-only.'),
  init: z.boolean().optional().describe('Runs an init process that forwards signals and reaps orphans.'),
  ulimits: mapOf(
    z.string().refine((name) => ulimitNames.includes(name), `must be one of ${ulimitNames.join(', ')}`),
    ulimitSchema,
  ).describe('Resource limits by name, such as nofile: a number, -1 for no limit, or { soft, hard }.'),
  extraHosts: listOf(extraHostSchema).describe('Entries for its /etc/hosts, each HOST:IP.'),
  dns: listOf(addressSchema).describe('Its DNS servers. Absent: those of its node.'),
  dnsSearch: listOf(matching(/^[\w.][\w.-]*$/, 'a domain, such as home.arpa')).describe(
    'Its DNS search domains.',
  ),
  labels: mapOf(
    matching(/^[^=\p{C}]+$/u, 'the name of a label has no = and no control character').refine(
      (name) => !name.startsWith('orion.'),
      'agents find their containers by labels that begin with "orion.": choose another name',
    ),
    lineSchema,
  ).describe('Labels of the container, for programs that read them from the engine.'),
  tty: z.boolean().optional().describe('Gives the program a terminal.'),
  stdin: z.boolean().optional().describe('Keeps its standard input open.'),
  // These need the capability `level4`.
  substitute: listOf(matching(/^[A-Za-z_]\w*$/, 'the name of a variable')).describe(
    'Variables of `env` whose values replace ${NAME} in `command`, `args`, `files` and health checks.',
  ),
  executable: listOf(lineSchema).describe('The paths of those `files` that are executable.'),
  retry: z
    .literal(false)
    .optional()
    .describe(
      'false: with `restart: on-failure`, it stays ended after it has exited with a status from 1 to 127.',
    ),
  // This needs the capability `level5`.
  shares: listOf(shareSchema).describe('NFS and CIFS shares that the engine mounts.'),
  // These need feature level 6 (../scheduling/older-agents.ts).
  lan: z
    .array(lanSchema)
    .max(lanLimits.networksMax)
    .optional()
    .describe('Its own addresses in LANs. With `network: none`, it has only these.'),
  runtime: z
    .literal('runc')
    .optional()
    .describe("Docker runs it with runc. Absent: with the engine's default."),
  deviceRules: listOf(
    matching(/^[abc] (\d+|\*):(\d+|\*) [rwm]{1,3}$/, 'write TYPE MAJOR:MINOR ACCESS, such as c 189:* rwm'),
  ).describe('Kinds of devices that it may use, also those that are plugged in later.'),
  userns: z
    .literal('host')
    .optional()
    .describe('It has the user ids of its node, also if the engine remaps them.'),
  cgroup: z.literal('host').optional().describe('It sees the cgroups of its node.'),
  uts: z.literal('host').optional().describe('It has the host name of its node.'),
});

const confinementSchema = z.strictObject({
  directories: z.array(z.string()).describe('A mount within one of these must also resolve within one.'),
  inherited: z
    .strictObject({
      at: z.string().describe('When these rules began to apply.'),
      sources: z.array(z.string()).describe('Mounts that it had then.'),
    })
    .optional()
    .describe('Mounts that may still follow the symbolic links that existed then. Absent: none.'),
});

export const mountRulesSchema = confinementSchema.extend({
  open: confinementSchema
    .optional()
    .describe(
      'A second rule, for the directories in which developers can write. Absent: it mounts from none.',
    ),
});

export type MountRules = z.infer<typeof mountRulesSchema>;
export type Mount = z.infer<typeof mountSchema>;
export type ContainerOptions = z.infer<typeof containerSchema>;
export type Share = z.infer<typeof shareSchema>;
export type Device = z.infer<typeof deviceSchema>;
