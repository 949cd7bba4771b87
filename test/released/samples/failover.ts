// A volume whose node is lost before the upgrade, so that all that is left of it is the copy that the release has made.

import assert from 'node:assert/strict';
import { killHard, pidsWritingBelow } from '../../e2e/leftovers.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, printing, type Sample, untilLogged } from './sample.ts';
import { soon, untilCopied } from './volumes.ts';

const note = 'the only note';

async function untilNodeIs({ client, lost }: Site, state: string): Promise<void> {
  await eventually(
    `${lost.id} is ${state}`,
    async () => (await client.get('nodes', lost.id)).status.state === state,
  );
}

export const failover: Sample = {
  level: 3,

  async write(site, { build, client }) {
    const { lost } = site;
    await lost.start(build, ['join', (await client.invite({ role: 'agent' })).token]);
    await untilNodeIs(site, 'ready');
    site.write('imported/notes', `${note}\n`);
    const source = { kind: 'path', path: site.path('imported') } as const;
    await client.volume('ledger').import({ node: lost.id, source, ...soon() });
    const mounts = [{ volume: 'ledger' }];
    await apply(site, build, 'ledger', {
      services: [{ name: 'ledger', path: '/', ...printing('$ORION_VOLUME_LEDGER/notes'), mounts }],
    });
    await untilLogged(site, 'ledger', note);
    await untilCopied(site, 'ledger');
    await client.cordon(lost.id);
    await lost.stop();
    for (const pid of pidsWritingBelow(lost.directory)) killHard(pid);
  },

  uses: {
    'a volume fails over to the copy that the release has made': async (site) => {
      const { client, lost } = site;
      await untilNodeIs(site, 'down');
      await untilCopied(site, 'ledger');
      const { status } = await client.volume('ledger').failover();
      assert.notEqual(status.node, lost.id);
      await untilLogged(site, 'ledger', note);
    },
  },
};
