// Keeps installed machines with every kind of data (samples/list.ts), as a release leaves them:
//   node dist/test/released/make-installed.js VERSION
// Writes test/released/installed/VERSION.tar.br, for test/e2e/released-installed.test.ts. Its keys belong to no other cluster.

import { readdirSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { assert } from '../../src/lib/assert.ts';
import { TestEngine } from '../agent/containers/engine.ts';
import { type Build, buildOf, isRelease, type Release, releasedCommits } from './build.ts';
import { contentsOf } from './contents.ts';
import { home, pack, takeHome } from './home.ts';
import { runIsolated } from './isolated.ts';
import { probeSamples, writeSamples } from './samples/list.ts';
import { Site } from './site.ts';
import { stateIn } from './state-in.ts';

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

async function make(release: Release, build: Build, engine: TestEngine): Promise<void> {
  const site = new Site(home.directory, release, engine);
  await site.install(build);
  await writeSamples(site, build);
  await probeSamples(site);
  await site.untilReplicas();
  const contents = await contentsOf(site);
  site.write('home.backup', await buffer(site.client.backup()));
  await site.stop();
  site.write('expected.json', JSON.stringify({ contents, last: await stateIn(`${site.first.id}/peer`) }));
  const names = readdirSync(site.root).filter((name) => name !== site.lost.id);
  const bytes = pack(`installed/${release}`, ['--exclude=*.out', '--exclude=*.sample', ...names]);
  write(`test/released/installed holds ${release} now: ${Math.ceil(bytes / 1_024)} KiB`);
}

const [version = '', place] = process.argv.slice(2);
assert(isRelease(version), 'the argument is a released version');
const build = await buildOf(releasedCommits[version]);
if (place === 'isolated') {
  const engine = await TestEngine.start();
  try {
    await make(version, build, engine);
  } finally {
    await engine.remove();
  }
  process.exit(0); // Replicas and the proxy end with the namespace.
}
const leave = await takeHome();
const isMade = await runIsolated(new URL(import.meta.url), [version, 'isolated'], write);
await leave();
process.exitCode = isMade ? 0 : 1;
