// The container engines of an installed machine. The service user must not reach one that runs as root.

import { lchownSync, lstatSync } from 'node:fs';
import { type Account, serviceUser } from './accounts.ts';
import type { System } from './system.ts';
import { filesOfUnit, unitPath, valuesOf, wordsOf } from './unit-files.ts';
import { writeConfig } from './unit-writer.ts';
import { agentUnit } from './units.ts';

/** The sockets of the engines that run as root. */
export const rootSockets = ['/run/docker.sock', '/run/podman/podman.sock'];

const variablesOfAgent = (system: System): string =>
  valuesOf(filesOfUnit(agentUnit, system), 'Environment').join(' ');

/** The unit of the user manager that runs the agent's engine, if that is rootless. */
export function rootlessManager(system: System): string | undefined {
  const uid = /\/run\/user\/(\d+)/.exec(variablesOfAgent(system))?.[1];
  return uid && `user@${uid}.service`;
}

/** Undoes what an administrator did to let an agent that was not root use an engine. */
export function revokeEngineAccess(account: Account, system: System): void {
  const groups = new Set(['docker', 'podman']);
  const named = variablesOfAgent(system).match(/(?<=(?:CONTAINER|DOCKER)_HOST=unix:\/\/)[^\s"']+/g) ?? [];
  for (const socket of [...rootSockets, ...named]) {
    const found = lstatSync(system.root + socket, { throwIfNoEntry: false });
    // A rootless engine has no more rights than its user.
    if (found?.isSocket() !== true || (found.uid !== 0 && !rootSockets.includes(socket))) continue;
    const engine = socket.includes('podman') ? 'podman' : 'docker';
    if (found.uid !== account.uid && found.gid !== account.gid) {
      groups.add(system.run('stat', '--format=%G', system.root + socket).trim());
      continue;
    }
    const text = `# Written by orion: services must not reach the engine.\n[Socket]\nSocketUser=root\nSocketGroup=root\n`;
    writeConfig(unitPath(`${engine}.socket.d/zz-orion.conf`, system), text);
    lchownSync(system.root + socket, 0, 0);
  }
  for (const group of system.run('id', '-Gn', serviceUser).split(/\s+/)) {
    if (groups.has(group)) system.run('gpasswd', '--delete', serviceUser, group);
  }
  // Services inherited the groups of the agent's unit, such as `dialout` or `video`. Now they get those of their user.
  for (const group of wordsOf(filesOfUnit(agentUnit, system), 'SupplementaryGroups')) {
    if (!groups.has(group)) system.run('usermod', '--append', '--groups', group, serviceUser);
  }
}
