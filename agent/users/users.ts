// The users that a root agent runs other programs as: `--run-as` for workloads (app-users.ts), `--proxy-as` for the proxy, and one for git.
//
// Why setpriv(1) and not the `uid` option of `spawn`: that option clears the supplementary groups, and cannot grant a capability.
//
// Workloads get the user's HOME, USER and LOGNAME. If the user cannot write its home, HOME is `home/` in the data directory.

import * as fs from 'node:fs';
import { present } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { engineSocket } from '../../src/platform/engine/engine-socket.ts';
import { quickTool, tryRunSync } from '../../src/platform/process/run.ts';
import { noDevicesPrefix } from './no-devices.ts';

export interface SystemUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  /** Supplementary groups, without those that give control of the machine. */
  readonly groups: readonly number[];
  readonly home: string;
  /** Replace inherited variables whose values are of no use to this user. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Precedes each of its programs, as root (no-devices.ts). */
  readonly confinement?: readonly string[] | undefined;
}

/** Undefined: the agent's own user. */
export interface Users {
  readonly workloads: SystemUser | undefined;
  readonly proxy: SystemUser | undefined;
}

const defaultProxyUser = 'orion-proxy';

/** Members of these groups can become root through a daemon or a device. */
const privilegedGroups = ['root', 'docker', 'podman', 'lxd', 'incus-admin', 'libvirt', 'disk'];

const setpriv = ['/usr/bin/setpriv', '/bin/setpriv'].find((path) => fs.existsSync(path));

/**
 * Resolves the flags. With `--run-as`, the proxy defaults to `orion-proxy`. Without that user it stays root: it holds the node's keys, so it
 * must not share a user with workloads. Throws USAGE or FORBIDDEN.
 */
export function resolveUsers(flags: { readonly runAs?: string; readonly proxyAs?: string }): Users {
  const workloads = flags.runAs === undefined ? undefined : resolveUser('--run-as', flags.runAs);
  const hasDefault = workloads !== undefined && passwdEntry(defaultProxyUser) !== undefined;
  const proxyAs = flags.proxyAs ?? (hasDefault ? defaultProxyUser : undefined);
  const proxy = proxyAs === undefined ? undefined : resolveUser('--proxy-as', proxyAs);
  if (proxy !== undefined && proxy.uid === workloads?.uid) {
    throw new OrionError(
      'USAGE',
      `services and the proxy cannot share the user ${proxy.name}, because the proxy holds the node's keys; pass another user to --proxy-as`,
    );
  }
  return { workloads: workloads && { ...workloads, confinement: noDevicesPrefix() }, proxy };
}

/** The user of git for followed repositories. Only for root. */
export function resolveGitUser(): SystemUser {
  const name = ['orion-git', 'nobody'].find((one) => passwdEntry(one) !== undefined) ?? 'orion-git';
  return present(resolveUser('git', name), `${name} is not root`);
}

/**
 * The command that runs `argv` as `user`, in the same process. The program may open ports below 1024, and can gain no other privilege:
 * a container could leave a setuid program in a mount.
 */
export function commandAs(
  user: Pick<SystemUser, 'uid' | 'gid' | 'groups' | 'confinement'> | undefined,
  argv: readonly string[],
): readonly string[] {
  if (user === undefined) return argv;
  return [
    ...(user.confinement ?? []),
    setpriv ?? 'setpriv',
    `--reuid=${user.uid}`,
    `--regid=${user.gid}`,
    user.groups.length === 0 ? '--clear-groups' : `--groups=${user.groups.join(',')}`,
    '--no-new-privs',
    '--inh-caps=+net_bind_service',
    '--ambient-caps=+net_bind_service',
    '--',
    ...argv,
  ];
}

/** The features that an agent without root cannot offer. */
export const lacksWithoutRoot = (hasCgroups: boolean): readonly string[] => [
  "separate users: services can read this node's keys",
  ...(hasCgroups ? [] : ['cgroups: CPU limits have no effect, and memory limits are only polled']),
  'containers, unless its user has access to an engine',
];

function resolveUser(flag: string, wanted: string): SystemUser | undefined {
  const entry = passwdEntry(wanted);
  if (entry === undefined) {
    throw new OrionError(
      'USAGE',
      `${flag}: there is no user "${wanted}"; create it with: sudo useradd --system --create-home NAME`,
    );
  }
  const [name = '', , uid, gid, , home = '/'] = entry;
  if (Number(uid) === process.getuid?.()) return undefined;
  if (process.getuid?.() !== 0) {
    throw new OrionError(
      'FORBIDDEN',
      `${flag} ${wanted} needs root; start the agent with sudo, or omit ${flag} to use the agent's own user`,
    );
  }
  if (setpriv === undefined) {
    throw new OrionError('USAGE', `${flag} needs Linux and the program setpriv; install util-linux`);
  }
  const privileged = privilegedGroupIds();
  if (privileged.has(Number(gid))) {
    throw new OrionError(
      'USAGE',
      `${flag}: the primary group of ${name} gives control of this machine; choose a user with a group of its own`,
    );
  }
  const groups = query('id', '-G', '--', name).split(' ').filter(Boolean).map(Number);
  return {
    name,
    uid: Number(uid),
    gid: Number(gid),
    groups: groups.filter((id) => !privileged.has(id)),
    home,
  };
}

function privilegedGroupIds(): ReadonlySet<number> {
  const entries = query('getent', 'group', ...privilegedGroups)
    .split('\n')
    .filter(Boolean);
  const socket = engineSocket();
  const engine = socket === undefined ? undefined : fs.statSync(socket, { throwIfNoEntry: false });
  const engineGroup = engine?.uid === 0 ? engine.gid : 0; // A rootless engine gives no more than its user has.
  return new Set([0, engineGroup, ...entries.map((entry) => Number(entry.split(':')[2]))]);
}

/** Whether a user or a group of the machine has this id. */
export const isKnownId = (id: number): boolean =>
  ['passwd', 'group'].some((table) => query('getent', table, String(id)) !== '');

/** The fields of passwd(5) for a name or a uid. */
function passwdEntry(user: string): readonly string[] | undefined {
  const entry = user === '' ? '' : query('getent', 'passwd', '--', user);
  return entry === '' ? undefined : entry.split(':');
}

/**
 * Returns the output with any exit status, which is 2 if getent misses one of its keys. Throws if the program was cut off: a part of the
 * groups would let a privileged one pass.
 */
function query(...command: readonly string[]): string {
  const { stdout, error } = tryRunSync(command, quickTool);
  if (error?.hasStarted === true && error.kind !== 'exited') throw error;
  return stdout.trim();
}
