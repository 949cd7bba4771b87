// Data from before a rollout that a holder keeps thin: it shares its unchanged files with the copy (agent/volumes/thin.ts).

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, printing, type Sample } from './sample.ts';
import { dataOf, filesIn, soon, untilCopied } from './volumes.ts';

const owner = 'pi-3';
/** A smaller volume is kept whole. The file is a hole, so it takes no space. */
const largeBytes = 65 * MiB;
/** More than the probes of one test. */
const pages = Array.from({ length: 12 }, (_, at) => `page-${at}`);
const keptFiles = ['removed', 'shared', ...pages];
const keptText = (name: string): string => `${name} before the rollout\n`;

const untilKept = ({ client }: Site): Promise<{ readonly id: string; readonly node: string }> =>
  eventually('the history has the kept data', async () =>
    (await client.volume('library').history()).entries.find((entry) => entry.kind === 'kept'),
  );

export const thin: Sample = {
  level: 4,

  async write(site, { build, client }) {
    for (const name of ['large', ...keptFiles]) site.write(`library-files/${name}`, keptText(name));
    truncateSync(site.path('library-files/large'), largeBytes);
    const source = { kind: 'path', path: site.path('library-files') } as const;
    await client.volume('library').import({ node: owner, source, ...soon() });
    rmSync(source.path, { recursive: true });
    for (const version of ['1', '2']) {
      const service = { name: 'library', path: '/', ...printing('$ORION_VOLUME_LIBRARY/shared') };
      const services = [{ ...service, env: { VERSION: version }, mounts: [{ volume: 'library' }] }];
      await apply(site, build, 'library', { services });
      await site.orion(build, 'rollout', 'status', 'library');
      await untilCopied(site, 'library');
    }
    await untilKept(site);
    rmSync(join(dataOf(site, 'library', owner), 'removed'));
  },

  /** Overwrites a further file, which the holder must save first, whichever build it runs. */
  async probe(site) {
    const data = dataOf(site, 'library', owner);
    const page = pages.find((name) => readFileSync(join(data, name), 'utf8') === keptText(name));
    writeFileSync(join(data, present(page, 'a page is left')), 'overwritten\n');
    await untilCopied(site, 'library');
    await site.client.volume('library').copy(soon());
    const { id, node } = await untilKept(site);
    const has = (name: string): boolean => existsSync(site.path(`${node}/agent/volumes/.kept/${id}/${name}`));
    assert.deepEqual([has('saved'), has('data')], [true, false], 'the kept data is thin');
  },

  uses: {
    'kept data that shares files is restored, with those that both builds have saved': async (site) => {
      const { id } = await untilKept(site);
      await site.client.volume('library').restore({ at: id, as: 'from-thin', ...soon() });
      const { large, ...small } = await filesIn(site, 'from-thin');
      assert.deepEqual(small, Object.fromEntries(keptFiles.map((name) => [name, keptText(name)])));
      assert.ok(large === keptText('large').padEnd(largeBytes, '\0'), 'the large file is intact');
    },
  },
};
