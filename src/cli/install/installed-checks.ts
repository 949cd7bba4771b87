// The checks of `orion doctor` for a machine with systemd units: users, engine, proxy, builds, shutdown and limits.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { podmanNamesProblem } from '../../../agent/runtimes/containers/podman-names.ts';
import { messageOf } from '../../lib/errors.ts';
import { version } from '../../model/version.ts';
import { buildOf, stampFile } from '../../platform/build.ts';
import { engineSockets } from '../../platform/engine/engine-socket.ts';
import { Engine } from '../../platform/engine/engine.ts';
import type { Program } from '../../platform/fs/installed-releases.ts';
import type { ProxyProcess } from '../../platform/process/proxy-processes.ts';
import { accountOf, canAccess, gitUser, serviceUser } from './accounts.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { type DockerInfo, dockerSetupFault } from './docker-setup.ts';
import { rootSockets } from './engine-access.ts';
import { type Check, type Finding, good, runChecks, warning, wrong } from './finding.ts';
import type { AgentProcess } from './processes.ts';
import { firstUnsafeIn } from './program.ts';
import type { System } from './system.ts';
import { filesOfUnit, flagIn, unitPath, valuesOf, wordsOf } from './unit-files.ts';
import { agentUnit, type Daemons, peerUnit, podmanDropIns, replicasUnit, shutdownUnit } from './units.ts';

/** A machine whose agent runs. */
export interface Installation {
  readonly system: System;
  readonly daemons: Daemons;
  /** What the agent's unit starts. */
  readonly program: Program;
  readonly agent: AgentProcess;
  readonly proxies: readonly ProxyProcess[];
  /** Undefined on a machine without a peer that has credentials, or if the cluster does not respond. */
  readonly cluster: ClusterFacts | undefined;
}

const upgrade = 'run `sudo orion upgrade`';
const engineMs = 10_000;

/** The name or uid under which services run. */
const workloadUser = ({ agent }: Installation): string =>
  flagIn(agent.commandLine, '--run-as') ?? String(agent.uid);

const stampOf = ({ mainFile }: Program): string => join(dirname(mainFile), 'build-stamp');

const readStamp = (path: string): string => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '');

const isOwnBuild = ({ program }: Installation): boolean =>
  readStamp(stampOf(program)) === readStamp(stampFile);

const users: Check<Installation> = (machine) => {
  const { system, daemons, agent, program, proxies } = machine;
  const user = workloadUser(machine);
  const keys = [daemons.peer, daemons.agent].flatMap((one) =>
    one ? join(one.dataDir, 'credentials.json') : [],
  );
  const open = [...keys, ...(daemons.peer ? [daemons.peer.dataDir] : [])].find((path) =>
    canAccess(user, '-r', path, system),
  );
  if (open !== undefined) return wrong(`services can read ${open}`, upgrade);
  const uid = accountOf(user, system)?.uid;
  const peerUser = daemons.peer && (valuesOf(filesOfUnit(peerUnit, system), 'User').at(-1) ?? 'root');
  if (agent.uid === uid) return wrong('services run as the user of the agent', upgrade);
  if (peerUser === user) return wrong('services run as the user of the peer', upgrade);
  if (proxies.some((proxy) => proxy.uid === uid))
    return wrong('services run as the user of the proxy', upgrade);
  const unsafe = firstUnsafeIn(program);
  if (unsafe !== undefined)
    return wrong(`the agent runs as root, but ${unsafe} is not root's alone`, upgrade);
  return good(`services run as ${user}, without access to the keys of peer and agent`);
};

const home: Check<Installation> = (machine) => {
  const user = workloadUser(machine);
  const path = accountOf(user, machine.system)?.home ?? '';
  if (canAccess(user, '-w', path, machine.system)) return good(`services can write ${path}`);
  return wrong(
    `services cannot write their home, ${path}, so npm fails`,
    `${upgrade}, or \`chown ${serviceUser}: ${path}\` if that home is theirs alone`,
  );
};

const npm: Check<Installation> = (machine) => {
  const { agent, program, system } = machine;
  // Earlier releases did not add the directory of their Node.
  const isAdded = isOwnBuild(machine) || flagIn(agent.commandLine, '--run-as') !== undefined;
  const own = isAdded ? [dirname(fs.realpathSync(program.node))] : [];
  const path = [...own, ...(agent.environment['PATH']?.split(':') ?? [])];
  const missing = ['node', 'npm'].filter(
    (name) =>
      !path.some((directory) => canAccess(workloadUser(machine), '-x', join(directory, name), system)),
  );
  if (missing.length === 0) return good('node and npm are on the PATH of replicas');
  return wrong(
    `not on the PATH of replicas: ${missing.join(', ')}`,
    `install npm next to Node if it is missing, and ${upgrade}`,
  );
};

/** Whether the agent finds a program of this name. */
const isOnPath = ({ agent, system }: Installation, name: string): boolean =>
  (agent.environment['PATH']?.split(':') ?? []).some((directory) =>
    fs.existsSync(join(system.root, directory, name)),
  );

/** Any node may get the copy of a volume, and then makes its backups. */
const restic: Check<Installation> = (machine) => {
  if (isOnPath(machine, 'restic')) return good('it is installed, for backups of volumes');
  if (machine.cluster?.hasBackupTargets !== true)
    return good('not installed: backups of volumes would need it on every node');
  return wrong(
    'the cluster has a backup target, but restic is not on the PATH of the agent',
    'install it on every node, such as with `apt install restic`',
  );
};

/** One node that can fetch is enough, so a problem is only a warning. */
const git: Check<Installation> = (machine) => {
  const { system, cluster } = machine;
  const missing = ['git', 'git-lfs', 'ssh'].filter((name) => !isOnPath(machine, name));
  const found =
    missing.length === 0
      ? 'git, git-lfs and ssh are installed'
      : `not installed: ${missing.join(', ')}, which followed repositories may need`;
  if (cluster?.followsRepositories !== true) return good(found);
  if (missing.includes('git'))
    return warning(found, 'install them, such as with `apt install git git-lfs openssh-client`');
  if (accountOf(gitUser, system) === undefined) return warning(`there is no user ${gitUser}`, upgrade);
  try {
    system.run('unshare', '--pid', '--fork', '--mount-proc', '--net', 'true');
  } catch (error) {
    return warning(
      `this node cannot isolate git: ${messageOf(error)}`,
      'in a container, allow nested namespaces',
    );
  }
  return good(found);
};

const engine: Check<Installation> = async (machine) => {
  const { agent, system } = machine;
  const sockets = engineSockets(agent.environment).map((path) => system.root + path);
  const present = sockets.filter((path) => fs.existsSync(path));
  if (present.length === 0 && !['dockerd', 'podman'].some((name) => isOnPath(machine, name)))
    return good('neither Docker nor Podman is installed');
  const open = [
    ...rootSockets.map((path) => system.root + path),
    ...present.filter((path) => fs.statSync(path).uid === 0),
  ].find((path) => canAccess(workloadUser(machine), '-w', path, system));
  if (open !== undefined) {
    return wrong(
      `services can use ${open}, which makes them root`,
      `${upgrade}; if that is not enough, check the socket's mode and ACL`,
    );
  }
  const start = 'start the engine with `systemctl start docker` or `systemctl start podman.socket`';
  const problems: string[] = [];
  for (const socket of present) {
    if (!canAccess(String(agent.uid), '-w', socket, system))
      return wrong(`the agent has no access to ${socket}`, upgrade);
    try {
      const found = new Engine(() => socket);
      await found.perform({ path: '/version', timeoutMs: engineMs });
      const isPodman = await found.isPodman();
      const fault = isPodman ? undefined : dockerSetupFault(await found.ask<DockerInfo>({ path: '/info' }));
      if (fault !== undefined) return fault;
      const names = isPodman ? await podmanNamesProblem(found, `${system.root}/`) : undefined;
      if (names !== undefined) return warning(names.problem, names.hint);
    } catch (error) {
      problems.push(messageOf(error));
      continue;
    }
    if (!canAccess(workloadUser(machine), '-w', socket, system)) return good(`the agent uses ${socket}`);
    return warning(
      `services can control the rootless engine at ${socket}`,
      'drain the node, remove CONTAINER_HOST and XDG_RUNTIME_DIR from its unit, and restart the agent',
    );
  }
  const found =
    problems.join('; ') ||
    `an engine is installed, but there is no ${sockets.join(' or ') || 'local socket'}`;
  return wrong(found, agent.uid === 0 ? start : upgrade);
};

const isTemporary = ({ path }: ProxyProcess): boolean => path.startsWith('/tmp/');

const proxy: Check<Installation> = ({ proxies, cluster, system }) => {
  const problems = cluster?.proxyProblems ?? [];
  if (problems.length > 0) return wrong(problems.join('; '), 'see `journalctl -u orion-agent`');
  const safe = proxies.find((one) => one.isReachable && !isTemporary(one));
  if (safe !== undefined) return good(`its socket is in ${dirname(safe.path)}`);
  const [any] = proxies;
  if (any === undefined) return good('none is running');
  const hint = flagIn(valuesOf(filesOfUnit(agentUnit, system), 'ExecStart').join(' '), '--run-as')
    ? 'run `systemctl restart orion-agent`'
    : upgrade;
  if (!any.isReachable)
    return wrong(
      `its socket in ${dirname(any.path)} was deleted: a restarted agent cannot update its routes`,
      hint,
    );
  return wrong(`its socket is in ${dirname(any.path)}, where systemd-tmpfiles deletes old files`, upgrade);
};

const builds: Check<Installation> = (machine) => {
  const own = buildOf(version);
  const { agent, cluster, program } = machine;
  if (!isOwnBuild(machine))
    return wrong(`the units start another build than ${own}: ${program.mainFile}`, upgrade);
  const running = Object.entries(cluster?.builds ?? {});
  const others = running
    .filter(([, build]) => build !== own)
    .map(([name, build]) => `the ${name} runs ${build ?? 'an earlier release'}`);
  if (others.length > 0) return wrong(`${own} is installed, but ${others.join(', and ')}`, upgrade);
  if (running.length > 0) return good(`${running.map(([name]) => name).join(', ')}: ${own}`);
  // Only the cluster knows the builds of processes. Archives keep the modification time, and a build in place keeps the birth time.
  const { mtimeMs, birthtimeMs } = fs.statSync(stampOf(program));
  if (agent.startedMs < Math.max(mtimeMs, birthtimeMs))
    return wrong(`the agent started before ${own} was installed`, upgrade);
  return good(`the agent started after ${own} was installed`);
};

const shutdown: Check<Installation> = ({ system }) => {
  const after = wordsOf(filesOfUnit(shutdownUnit, system), 'After');
  const missing = ['docker.service', 'podman.service'].filter((unit) => !after.includes(unit));
  if (!podmanDropIns.every((name) => fs.existsSync(unitPath(name, system)))) missing.push("Podman's scopes");
  if (missing.length === 0) return good('replicas stop before the container engine');
  return wrong(
    `${shutdownUnit} is not ordered after ${missing.join(', ')}: containers delay a shutdown`,
    upgrade,
  );
};

const limits: Check<Installation> = ({ agent, system }) => {
  const cgroups = `${system.root}/sys/fs/cgroup`;
  const delegated = agent.environment['ORION_CGROUP'];
  if (agent.uid !== 0 || delegated === undefined)
    return wrong('the agent has no cgroup of its own for `resources.limits`', upgrade);
  let controllers = fs.readdirSync(cgroups); // Version 1 has a directory for each.
  if (controllers.includes('cgroup.controllers')) {
    const file = join(cgroups, delegated, 'cgroup.controllers');
    if (!fs.existsSync(file))
      return wrong(`the cgroup ${delegated} is missing`, `run \`systemctl restart ${replicasUnit}\``);
    controllers = fs.readFileSync(file, 'utf8').split(/\s+/);
  }
  const missing = ['cpu', 'memory'].filter((one) => !controllers.includes(one));
  if (missing.length === 0) return good('cgroups enforce CPU and memory limits');
  const hint =
    'enable the controllers in the kernel; on a Raspberry Pi, add `cgroup_enable=memory` to cmdline.txt';
  return warning(`limits are not enforced: no cgroup controller for ${missing.join(' and ')}`, hint);
};

const address: Check<Installation> = ({ cluster }) => {
  if (cluster === undefined)
    return good('not checked: `orion describe address/shared` shows the problems of all nodes');
  if (cluster.address === undefined) return good('the cluster has no shared address');
  const { address: shared, problem } = cluster.address;
  if (problem === undefined) return good(`this machine reports no problem with ${shared}`);
  return warning(
    `this machine cannot hold ${shared}: ${problem}`,
    'see docs/guides/address.md, "What a node needs"',
  );
};

const roles: Check<Installation> = ({ cluster }) => {
  if (cluster === undefined)
    return good('not checked: this needs a peer of a secure cluster on this machine');
  const open = cluster.openToDevelopers.map(
    ({ kind, name, sources }) => `${kind} ${name} (${sources.join(', ')})`,
  );
  if (open.length === 0) return good('no privileged service is open to `developer`');
  const hint =
    'list the directory in the setting orion-mounts, or delete the service and apply it again as admin';
  return warning(`from before the upgrade, and open to \`developer\`: ${open.join(', ')}`, hint);
};

export const examineInstallation = (machine: Installation): Promise<readonly Finding[]> =>
  runChecks(
    machine.cluster?.isWitness === true
      ? { users, home, proxy, builds, shutdown, limits, roles }
      : { users, home, npm, engine, git, restic, proxy, address, builds, shutdown, limits, roles },
    machine,
    upgrade,
  );
