// A volume with a copy, data that a rollout has kept, and a backup by restic; and a backup of the state at the same target.

import assert from 'node:assert/strict';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import type { Backup, Volume } from '../../../src/model/objects.ts';
import type { HistoryEntry } from '../../../src/model/volumes/history-schema.ts';
import { madeDirectory } from '../../made-directory.ts';
import { currentBuild } from '../build.ts';
import { eventually, orionOf } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, printing, type Sample } from './sample.ts';

const owner = 'pi-2';
const kept = 'before the rollout\n';
const backedUp = `${kept}before the backup\n`;

export const soon = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(60_000) });

export async function untilCopied({ client }: Site, name: string): Promise<void> {
  await eventually(`${name} has a copy`, async () => (await client.get('volumes', name)).status.copies?.[0]);
}

export const dataOf = (site: Site, name: string, node: string): string =>
  site.path(`${node}/agent/volumes/${name}/data`);

/** The text of each file of a volume, by name. */
export async function filesIn(site: Site, name: string): Promise<Record<string, string>> {
  const { node } = (await site.client.get('volumes', name)).status;
  const data = dataOf(site, name, present(node, 'it has a node'));
  const files = await eventually('its directory exists', () => readdirSync(data));
  return Object.fromEntries(files.map((file) => [file, readFileSync(join(data, file), 'utf8')]));
}

const notesIn = (site: Site, name: string, node = owner): string => join(dataOf(site, name, node), 'notes');

const notesOf = (site: Site, { metadata, status }: Volume): Promise<string> =>
  eventually('its directory exists', () => readFileSync(notesIn(site, metadata.name, status.node), 'utf8'));

const specOf = (site: Site, version: number): object => ({
  secrets: [{ name: 'restic-key', random: 32 }],
  backupTargets: [{ name: 'nas', repository: madeDirectory(site.path('nas')), password: 'restic-key' }],
  volumes: [{ name: 'db', backup: { to: 'nas', schedule: '0 3 29 2 *' } }],
  services: [
    {
      name: 'db',
      path: '/',
      ...printing('$ORION_VOLUME_DB/notes'),
      env: { VERSION: `${version}` },
      mounts: [{ volume: 'db' }],
    },
  ],
});

/** The oldest of its kind. */
const untilEntry = ({ client }: Site, kind: HistoryEntry['kind']): Promise<HistoryEntry> =>
  eventually(`the history has the kind ${kind}`, async () =>
    (await client.volume('db').history()).entries.findLast((entry) => entry.kind === kind),
  );

/** Resolves with the restored notes. */
async function restore(site: Site, kind: HistoryEntry['kind']): Promise<string> {
  const { id } = await untilEntry(site, kind);
  return notesOf(site, await site.client.volume('db').restore({ at: id, as: `from-${kind}`, ...soon() }));
}

/** The backup of a volume starts one of the state, too. Whichever is earlier may stay incomplete. */
const newestBackup = async ({ client }: Site): Promise<Backup | undefined> =>
  (await client.listAll('backups')).items.find(({ status }) => status.isNewest);

export const volumes: Sample = {
  level: 3,

  async write(site, { build, client }) {
    site.write('imported/notes', kept);
    const source = { kind: 'path', path: site.path('imported') } as const;
    await client.volume('db').import({ node: owner, source, ...soon() });
    for (const version of [1, 2]) {
      await apply(site, build, 'db', specOf(site, version));
      await site.orion(build, 'rollout', 'status', 'db');
    }
    await untilEntry(site, 'kept');
    appendFileSync(notesIn(site, 'db'), backedUp.slice(kept.length));
    await untilCopied(site, 'db');
    await client.volume('db').backup(soon());
    await client.startBackup();
    await eventually('the backup of the state is complete', async () => {
      assert.equal((await newestBackup(site))?.status.state, 'complete');
      return true;
    });
  },

  /** The owner and the holder may run different builds. */
  async probe(site) {
    appendFileSync(notesIn(site, 'db'), 'a later note\n');
    await untilCopied(site, 'db');
    await site.client.volume('db').copy(soon());
  },

  uses: {
    'the copy, which both builds have changed, equals the volume': async (site) =>
      assert.equal(await restore(site, 'copy'), readFileSync(notesIn(site, 'db'), 'utf8')),
    'the data that a rollout has kept is restored': async (site) =>
      assert.equal(await restore(site, 'kept'), kept),
    'the backup of the volume is restored': async (site) =>
      assert.equal(await restore(site, 'backup'), backedUp),
    'its repository takes a new backup': async (site) => {
      const db = site.client.volume('db');
      await db.backup(soon());
      const restored = await db.restore({ as: 'from-new-backup', ...soon() });
      assert.equal(await notesOf(site, restored), readFileSync(notesIn(site, 'db'), 'utf8'));
    },
    'the backups of the state are restored, from the target and from a voter': async (site) => {
      // A restore writes a context, so it gets a home of its own.
      site.write('elsewhere/.keep', '');
      const orion = (...args: string[]): Promise<string> =>
        orionOf(currentBuild, site.path('elsewhere'), ...args, '--key', site.path('recovery.key'));
      await orion('cluster', 'fetch-backup', site.path('nas'), 'fetched.backup');
      const backup = await newestBackup(site);
      const onVoter = backup?.status.copies.find(({ kind }) => kind === 'peer')?.location;
      const where = ['--config', site.path('pi-1/cluster.toml'), '--id', 'pi-1'];
      for (const [at, file] of ['fetched.backup', present(onVoter, 'a voter has a copy')].entries())
        await orion('restore', file, ...where, '--data-dir', `restored-${at}`);
    },
  },
};
