// Volumes on ZFS, and apps on NFS and CIFS, with Debian's own kernel (machine.ts):
//   node dist/test/debian/main.js zfs-cloning|zfs-plain|shares [--cuts N] [--seed N]
// `--cuts` is the number of power cuts at random moments. It needs root, and `.ci/install debian-kernel podman`.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import { enterNamespaces } from '../sync/fleet.ts';
import { prepareHost } from './machine.ts';
import { SharesJourney } from './shares.ts';
import { Site } from './site.ts';
import { ZfsJourney } from './zfs.ts';

const { values, positionals } = parseArgs({
  options: {
    cuts: { type: 'string', default: '2' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  },
  allowPositionals: true,
});
const [name = ''] = positionals;
assert.match(name, /^(zfs-cloning|zfs-plain|shares)$/);
await enterNamespaces();
const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const directory = mkdtempSync(join(tmpdir(), 'orion-debian-'));
write(`seed ${values.seed}, logs in ${directory}`);
await prepareHost(directory);
const site = new Site(directory, name, name === 'shares' ? 0 : 2);
const options = {
  hasCloning: name === 'zfs-cloning',
  cuts: Number(values.cuts),
  random: new Prng(Number(values.seed)),
};
const journey = name === 'shares' ? new SharesJourney(site) : new ZfsJourney(site, options);

const counts = { passed: 0, failed: 0 };
for (const [title, step] of journey.steps()) {
  const startedMs = performance.now();
  const failure = await step().then(() => undefined, messageOf);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  write(`${title} (${seconds} s): ${failure === undefined ? 'passed' : `failed: ${failure}`}`);
  counts[failure === undefined ? 'passed' : 'failed'] += 1;
  if (failure === undefined) continue;
  write(await site.orion('get events').catch(messageOf));
  break;
}
await site.stop();
if (counts.failed === 0) rmSync(directory, { recursive: true });
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);
