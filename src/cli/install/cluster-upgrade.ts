// `orion upgrade --cluster`: takes a backup, uploads the release, and follows the upgrade, which the leader carries out.

import { resolve } from 'node:path';
import type { OrionClient } from '../../client/index.ts';
import { OrionError } from '../../lib/errors.ts';
import { upgradeName } from '../../model/level.ts';
import type { ObjectOf } from '../../model/objects.ts';
import { releasesDirectory } from '../../platform/fs/installed-releases.ts';
import { saveBackup } from '../commands/cluster/save-backup.ts';
import { observe } from '../commands/inspect/observe.ts';
import { olderClusterError } from '../connection/older-cluster.ts';
import { exitFailed, exitInterrupted, exitOk } from '../exit.ts';
import { interruptible } from '../interruptible.ts';
import { readReleaseFile, uploadRelease } from './release-files.ts';

type Upgrade = ObjectOf['Upgrade'];
type Say = (text: string) => void;

export interface ClusterUpgrade {
  readonly files: readonly string[];
  readonly undo: boolean;
  readonly force: boolean;
  readonly skip: string[];
  readonly backup: string | undefined;
}

/** Resolves with the exit code. */
export async function upgradeCluster(
  client: OrionClient,
  request: ClusterUpgrade,
  say: Say,
): Promise<number> {
  const { files, undo, force, skip } = request;
  if (undo && files.length > 0) throw new OrionError('USAGE', '--undo takes no files');
  const digests: string[] = [];
  for (const file of files) digests.push((await readReleaseFile(file)).digest);
  const tooOld = olderClusterError(await client.cluster());
  if (tooOld !== undefined) throw tooOld;
  if (files.length > 0) {
    const time = new Date().toISOString().replaceAll(/[-:]|\..*/g, '');
    const backup = resolve(request.backup ?? `orion-${time}.backup`);
    await saveBackup(client, backup, { hint: 'choose another file' });
    say(`saved a backup as ${backup}`);
  }
  for (const file of files) {
    say(`uploading ${file}`);
    await uploadRelease(client, file);
  }
  if (undo || files.length > 0) await client.upgrade({ digests, undo, force, skip });
  return interruptible(({ signal }) => follow(client, signal, say));
}

async function follow(client: OrionClient, signal: AbortSignal, say: Say): Promise<number> {
  const said = new Set<string>();
  for await (const objects of observe(client, ['Upgrade'], { signal, say })) {
    const upgrade = objects.get('Upgrade', upgradeName);
    if (upgrade === undefined)
      throw new OrionError('USAGE', 'no upgrade is running: name the tarballs of a release to start one');
    for (const line of progressOf(upgrade).filter((one) => !said.has(one))) {
      said.add(line);
      say(line);
    }
    if (upgrade.status.state === 'complete') return exitOk;
    if (upgrade.status.state === 'failed') return exitFailed;
  }
  say('The upgrade continues: `orion upgrade --cluster` follows it again.');
  return exitInterrupted;
}

function progressOf({ spec: { machines, level, undo }, status }: Upgrade): readonly string[] {
  const buildOf = (name: string): string => machines.find((one) => one.name === name)?.to ?? '';
  const count = (index: number): string => `[${index + 1}/${machines.length}]`;
  const { state, done, current, message } = status;
  const lines = done.map((name, index) => `${count(index)} ${name} is healthy on ${buildOf(name)}`);
  if (state === 'preparing') lines.push('preparing the release on all machines');
  if (state === 'switching' && message !== undefined) lines.push(message);
  if (current !== undefined) lines.push(`${count(done.length)} switching ${current.name}`);
  if (state === 'complete') lines.push(undo ? 'the upgrade is undone' : 'the cluster is upgraded');
  if (state === 'failed') {
    const from = machines.find(({ name }) => !done.includes(name))?.from ?? 'BUILD';
    lines.push(
      `error: the upgrade stopped: ${message}`,
      `The cluster stays at feature level ${level}. Repeat the command to continue, or go back:`,
      '  orion upgrade --cluster --undo',
      `  ${releasesDirectory}/${from}/bin/orion upgrade      # on a machine that did not return`,
    );
  }
  return lines;
}
