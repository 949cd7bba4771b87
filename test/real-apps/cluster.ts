// The three machines of a journey, and what their cluster says about an app.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { until } from '../e2e/until.ts';
import { dataOf, first, formCluster, onAll, provision } from '../machines/fleet.ts';
import { type Machine, share } from '../machines/machine.ts';
import { systemRestic } from '../volumes/backup-tools.ts';
import type { RealApp } from './app.ts';
import { installDocker } from './lab.ts';

export const statusOf = async ({ name }: Pick<RealApp, 'name'>): Promise<AppView['status']> =>
  (JSON.parse(await first.type(`orion get app ${name} -o json`)) as AppView).status;

/** They have Docker, restic and orion's program, but are no cluster yet. */
export async function startMachines(): Promise<void> {
  cpSync(systemRestic ?? assert.fail('restic is not installed'), join(share, 'restic'), {
    dereference: true,
  });
  await provision('current');
  await onAll(async (machine) => {
    await installDocker(machine, [dataOf(machine)]);
    await machine.root('cp /share/restic /usr/bin/');
  });
}

/** With the target for backups that the apps' files name. */
export async function startCluster(): Promise<void> {
  await formCluster();
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'backups' },
    spec: { backupTargets: [{ name: 'nas', repository: '/nas/orion', password: 'restic-key' }] },
  };
  await first.root('rm -rf /nas/*; mkdir /nas/orion');
  await first.type('printf restic | orion secret set restic-key -f -');
  await first.type(`echo '${JSON.stringify(manifest)}' | orion apply -f -`);
}

/** The app must run on one of `candidates`. */
export const untilSurvives = (app: Pick<RealApp, 'name'>, candidates: readonly Machine[]): Promise<unknown> =>
  until(`${app.name} would survive the loss of its machine`, async () => {
    const status = await statusOf(app);
    const isPlaced = candidates.some(({ name }) => status.nodes.join() === name);
    assert.ok(isPlaced && status.survives === 'yes', JSON.stringify(status));
    return true;
  });
