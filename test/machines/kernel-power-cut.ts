// A power cut of the first machine, which is the only peer, while clients write to its API and to its database.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Setting } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import type { Writer } from '../pausing/writer.ts';
import { first } from './fleet.ts';
import { control, share } from './machine.ts';

/** Of each kind, before the cut. */
const writesMin = 50;

type Request = (path: string, ...options: readonly string[]) => Promise<string>;

/** Leaves it to syncs to put data on the disk. Call it early: a writeback that is already scheduled still happens. */
export const postponeWriteback = (): Promise<string> =>
  first.root('sysctl -q vm.dirty_writeback_centisecs=360000 vm.dirty_expire_centisecs=360000');

/** A client outside the machine, which therefore remembers what was acknowledged. */
async function connect(): Promise<Request> {
  const ca = join(share, 'ca.pem');
  writeFileSync(ca, await first.type('orion cert authority --cluster'));
  const token = await first.type('orion token create --role developer');
  const curl = ['curl', '-fsS', '--noproxy', '*', '-m', '30', '--cacert', ca, '--oauth2-bearer', token];
  return (path, ...options) =>
    control('lan', ...curl, ...options, `https://${first.address}:6060/api/${path}`);
}

/** Returns the acknowledged settings, whose values are their names. */
async function writeAndCut(request: Request, writer: Writer): Promise<readonly string[]> {
  const acknowledged: string[] = [];
  const cut = new AbortController();
  const writing = (async () => {
    for (let index = 0; !cut.signal.aborted; index += 1) {
      const name = `written-${index}`;
      await request(`settings/${name}`, '-X', 'PUT', '--json', JSON.stringify({ data: name })).then(
        () => acknowledged.push(name),
        () => undefined, // It may or may not be stored.
      );
    }
  })();
  try {
    await writer.start();
    await until(
      'both take writes',
      () => Math.min(acknowledged.length, writer.acknowledged.length) >= writesMin,
    );
    await first.power('pull');
  } finally {
    cut.abort();
  }
  await Promise.all([first.power('up'), writing]);
  return acknowledged;
}

export async function assertSurvivesPowerCut(writer: Writer): Promise<void> {
  const request = await connect();
  // The unsynced file is older than every write. Its loss shows that only their own syncs have saved them.
  await first.root(`sync; echo 1 > /proc/sys/vm/drop_caches
    cd /srv; echo synced > synced; sync synced .; echo unsynced > unsynced`);
  const acknowledged = await writeAndCut(request, writer);
  assert.equal(await first.root('cd /srv; touch unsynced; cat synced unsynced'), 'synced');

  const { items } = JSON.parse(await until('the peer responds', () => request('settings'))) as {
    items: Setting[];
  };
  const stored = new Map(items.map(({ metadata, spec }) => [metadata.name, spec.data]));
  const lost = acknowledged.filter((name) => stored.get(name) !== name);
  assert.equal(lost.length, 0, `${lost.length} of ${acknowledged.length} acknowledged settings are lost`);
  await writer.assertNothingLost();
  await first.type('orion setting set after-the-cut 1');
  process.stdout.write(`  ${acknowledged.length} settings were acknowledged\n`);
}
