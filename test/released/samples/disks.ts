// A volume and its copy on named disks.

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { present } from '../../../src/lib/assert.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, type Sample, sh, untilLogged } from './sample.ts';
import { soon, untilCopied } from './volumes.ts';

const nodes = ['pi-2', 'pi-3'];
const title = 'the first film';

const onDisk = (site: Site, node: string, path: string): string =>
  site.path(`disks/${node}/orion-volumes/${path}`);

async function listOnOwner(site: Site): Promise<string> {
  const { node } = (await site.client.get('volumes', 'films')).status;
  return onDisk(site, present(node, 'it has a node'), 'films/data/list');
}

export const disks: Sample = {
  level: 4,

  async write(site, { build, client }) {
    for (const node of nodes) {
      mkdirSync(site.path(`disks/${node}`), { recursive: true });
      await client.addDisk(node, 'hdd', site.path(`disks/${node}`));
    }
    const command = sh(
      `cd $ORION_VOLUME_FILMS; [ -e list ] || echo ${title} > list; cat list; exec sleep 86400`,
    );
    await apply(site, build, 'films', {
      volumes: [{ name: 'films', disk: 'hdd' }],
      services: [{ name: 'films', path: '/', command, mounts: [{ volume: 'films' }] }],
    });
    await untilLogged(site, 'films', title);
    await untilCopied(site, 'films');
  },

  async probe(site) {
    appendFileSync(await listOnOwner(site), 'a later film\n');
    await untilCopied(site, 'films');
    await site.client.volume('films').copy(soon());
  },

  uses: {
    'the copy on a named disk has all changes, and the volume moves there': async (site) => {
      const { metadata, status } = await site.client.get('volumes', 'films');
      const holder = present(status.holders?.[0], 'it has a holder');
      const list = readFileSync(await listOnOwner(site), 'utf8');
      assert.match(list, new RegExp(`^${title}\n(a later film\n){2,}$`));
      await eventually('the copy equals the volume', () => {
        assert.equal(readFileSync(onDisk(site, holder, `.copies/${metadata.uid}/data/list`), 'utf8'), list);
        return true;
      });
      await site.client.volume('films').move(holder, soon());
      await untilLogged(site, 'films', 'a later film');
      assert.equal(readFileSync(onDisk(site, holder, 'films/data/list'), 'utf8'), list);
    },
  },
};
