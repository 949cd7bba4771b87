// A Compose app with PostgreSQL keeps its data through a drain, the loss of its machine, and a mistake that needs the backup.

import { join } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { Volume } from '../../src/model/objects.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { importOptions, packImage, postgresImage } from '../apps/images.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';
import { madeDirectory } from '../made-directory.ts';
import { Writer } from '../pausing/writer.ts';
import { albumSteps } from './album.ts';
import { journeyOnSite } from './on-site.ts';

const composeFile = join(projectRoot, 'test/journeys/shop/compose.yaml');
const password = 'Kx7mQ2vLp9Tz';
const resticKey = 'the-password-of-restic';
const skip = !postgresImage.isAvailable || findProgram('restic') === undefined;

journeyOnSite('data', { hasPodman: true, skip }, (step, site) => {
  let writer: Writer;
  let lost: Box;

  const volume = async (): Promise<Volume['status']> => (await site.get<Volume>('volumes/shop-data')).status;
  const connection = (): string => `host=${site.nodes[0]?.address} user=postgres password=${password}`;
  const sql = (query: string): Promise<string> => site.run('psql', connection(), '-XAtc', query);
  const addNote = (note: string): Promise<string> => sql(`insert into notes (note) values ('${note}')`);
  const repository = (): string => join(site.laptop.directory, 'nas');

  /** Waits until the app runs on the node of its volume. Resolves with its page, which is the same through every node. */
  async function notes(): Promise<string> {
    await until('the app runs with its volume', async () => {
      const nodes = [
        ...(await site.untilReplicas('shop-db', 1)),
        ...(await site.untilReplicas('shop-web', 1)),
      ];
      const { node } = await volume();
      expect(nodes).toEqual([node, node]);
      return sql('select 1');
    });
    const pages = new Set<string>();
    for (const { address } of site.nodes) {
      const url = `http://${address}:8080/cgi-bin/notes`;
      pages.add(await until(`${url} responds`, () => site.run('busybox', 'wget', '-qO-', url)));
    }
    expect([...pages]).toHaveLength(1);
    return [...pages].join('');
  }

  step('the nodes have the image', () => {
    const image = { ...postgresImage, volumes: [] };
    const file = join(site.laptop.directory, 'image.tar');
    packImage(image, file);
    for (const engine of site.engines.values())
      engine.podman('import', ...importOptions(image), file, 'localhost/postgres:1');
  });

  step('a Compose app starts, and its page reads from its database', async () => {
    await site.orion('start', composeFile);
    await until('the database accepts connections', () => sql('select 1'));
    await sql('create table notes (id serial, note text)');
    await addNote('one');
    expect(await notes()).toBe('one\n');
  });

  step('its exported manifest gets a backup target', async () => {
    const exported = await site.orion('export', 'shop-web', 'shop-db');
    expect(exported).not.toContain(password);
    site.write('restic-key', resticKey);
    await site.orion('secret', 'set', 'restic-key', '-f', 'restic-key');
    await site.apply('shop', {
      ...(parse(exported) as { spec: object }).spec,
      backupTargets: [{ name: 'nas', repository: madeDirectory(repository()), password: 'restic-key' }],
      // The schedule is for a day that hardly ever comes. A busy machine may need a long pause for a copy.
      volumes: [{ name: 'shop-data', pauseSeconds: 30, backup: { to: 'nas', schedule: '0 0 29 2 *' } }],
    });
  });

  step('the volume is copied to another node', async () => {
    await site.orion('volume', 'copy', 'shop-data');
    const { node, epoch, copies } = await volume();
    expect(copies).toMatchObject([{ node: expect.not.stringMatching(`^${node}$`), epoch }]);
  });

  step('a drain under inserts loses no acknowledged row', async (context) => {
    const { node: from = '', epoch } = await volume();
    writer = new Writer({ connection: connection(), prefix: site.laptop.prefix, paceMs: 5 });
    await writer.start();
    context.onTestFinished(() => writer.stop());
    await writer.assertNothingLost();

    await site.orion('node', 'drain', from, '--wait');
    expect(await volume()).toMatchObject({ node: expect.not.stringMatching(from), epoch: epoch + 1 });
    await writer.assertNothingLost();
    expect(await notes()).toBe('one\n');
    expect(site.engine(from).podman('ps', '--quiet')).toBe('');
    await site.orion('node', 'uncordon', from);
  });

  step('after the loss of its machine, a failover continues from the last copy', async () => {
    await addNote('two');
    await site.orion('volume', 'copy', 'shop-data');
    const { node, copies } = await volume();
    lost = site.machine(node);
    await site.pullPlug(lost);
    await site.untilNode(lost.name, 'down');

    await site.orion('volume', 'failover', 'shop-data', '--yes');
    expect(await notes()).toBe('one\ntwo\n');
    expect(await volume()).toMatchObject({ node: copies?.[0]?.node });
    const rows = new Set((await sql('select id from rows')).split('\n').map(Number));
    expect(writer.acknowledged.filter((id) => !rows.has(id))).toEqual([]);
  });

  step('the machine returns, and its old data replaces nothing', async () => {
    await addNote('three');
    const { node, epoch } = await volume();
    await site.plugIn(lost);
    expect(await notes()).toBe('one\ntwo\nthree\n');
    expect(await volume()).toMatchObject({ node, epoch });
  });

  step('restic can read the backup', async () => {
    await site.orion('volume', 'backup', 'shop-data');
    const restic = ['restic', '--no-cache', '-r', join(repository(), 'shop-data'), '-p', 'restic-key'];
    expect(await site.run(...restic, 'ls', 'latest')).toContain('/data/PG_VERSION\n');
  });

  step('a restore brings deleted rows back', async () => {
    await sql('delete from notes');
    await site.orion('volume', 'copy', 'shop-data'); // Now only the backup has them.
    await site.orion('volume', 'restore', 'shop-data');
    expect(await notes()).toBe('one\ntwo\nthree\n');
  });

  albumSteps(step, site);
});
