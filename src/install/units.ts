// The units of systemd for a box: those in examples/systemd, with the paths of this machine.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../lib/assert.ts';
import type { Box } from './box.ts';
import { packageFolder, type Program } from './program.ts';

const peerUnit = 'orion-peer.service';
export const agentUnit = 'orion-agent.service';
export const shutdownUnit = 'orion-shutdown.service';

/** Where a box keeps its data, if nothing else is said. */
export const defaultFolder = '/var/lib/orion';

/** The user of both services. */
export const serviceUser = 'orion';

/** Those that start at boot. */
export const startedUnits = ({ role }: Pick<Box, 'role'>): readonly string[] =>
  role === 'agent' ? [agentUnit] : [peerUnit, agentUnit];

/** Texts by file name. `folder`: of the box. */
export function unitsOf(
  box: Box,
  {
    folder,
    program,
    systemd,
  }: {
    readonly folder: string;
    readonly program: Program;
    /** Its version. */
    readonly systemd: number;
  },
): ReadonlyMap<string, string> {
  const examples = join(packageFolder(program.mainFile), 'examples', 'systemd');
  const changes: readonly (readonly [string, string])[] = [
    ['/usr/bin/node /opt/orion/dist/src/main.js', `${program.node} ${program.mainFile}`],
    ['/etc/orion/', `${defaultFolder}/`],
    [' --insecure', ''], // This box has credentials.
    // The agent limits its replicas with control groups (docs/agents.md, "Limits").
    ...(systemd < 254
      ? []
      : [['KillMode=process', 'KillMode=process\nDelegate=yes\nDelegateSubgroup=agent'] as const]),
    ...(box.role === 'member' ? [[' peer start ', ' peer start --join ${ORION_PEERS} '] as const] : []),
    // systemd makes StateDirectory below /var/lib alone.
    ...(folder === defaultFolder ? [] : [['StateDirectory=orion/', `ReadWritePaths=${folder}/`] as const]),
    [defaultFolder, folder],
  ];
  return new Map(
    [...startedUnits(box), shutdownUnit].map((name) => {
      const example = readFileSync(join(examples, name), 'utf8');
      assert(example.includes('/opt/orion/'), 'an example runs orion');
      const lines = example.split('\n').filter((line) => !line.startsWith('#'));
      const text = lines.join('\n').trimStart();
      const head = '# Written by orion. `orion uninstall` removes it.\n\n';
      return [name, head + changes.reduce((changed, [from, to]) => changed.replaceAll(from, to), text)];
    }),
  );
}
