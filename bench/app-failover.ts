// The machine of Gitea and its PostgreSQL is cut off: the time from the end of `afterSeconds` until the app responds on the copy.
// Builds take turns within each round. It needs root, and `.ci/install gitea podman postgres`.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { assert, present } from '../src/lib/assert.ts';
import type { Assignment, Volume } from '../src/model/objects.ts';
import { isReady } from '../src/model/services/replica.ts';
import { AppLab } from '../test/apps/app-lab.ts';
import { giteaImage, loadImage, postgresImage, type TestImage } from '../test/apps/images.ts';
import { request } from '../test/e2e/http.ts';
import { projectRoot } from '../test/e2e/program.ts';
import { median } from './median.ts';

const afterSeconds = 10;

/** Seconds since the end of `afterSeconds`, by what has happened. */
type Timeline = Record<string, number>;

/** `others`: the directories of further builds. */
export async function benchAppFailover(rounds: number, others: readonly string[]): Promise<void> {
  const builds: { build: string; lab: AppLab; runs: Timeline[] }[] = [];
  try {
    for (const build of [projectRoot, ...others]) {
      const lab = await AppLab.start({ nodes: 2, program: resolve(build, 'dist/src/main.js') });
      builds.push({ build, lab, runs: [] });
      await deploy(lab);
    }
    for (let round = 0; round < rounds; round += 1) {
      for (const { build, lab, runs } of builds) {
        runs.push(await measure(lab));
        process.stderr.write(`${build}: ${JSON.stringify(runs.at(-1))}\n`);
      }
    }
    for (const { build, runs } of builds) {
      const medians = Object.keys(runs[0] ?? {}).map((step) => [
        step,
        median(runs.flatMap((one) => one[step] ?? [])),
      ]);
      process.stdout.write(
        `${JSON.stringify({ bench: 'app-failover', build, ...Object.fromEntries(medians) })}\n`,
      );
    }
  } finally {
    for (const { lab } of builds) await lab.close();
  }
}

async function run(lab: AppLab, ...args: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await lab.orion(...args);
  assert(exitCode === 0, `orion ${args.join(' ')} succeeds: ${stderr}`);
}

/** All nodes load one archive, because a revision runs only the digest with which it first started. */
function provideImage(lab: AppLab, image: TestImage, name: string): void {
  const archive = join(lab.directory, 'image.tar');
  loadImage(lab.node.engine, image, name);
  lab.node.engine.cli('save', '-o', archive, name);
  lab.node.engine.cli('rmi', name);
  for (const { engine } of lab.nodes) engine.cli('load', '-i', archive);
  rmSync(archive);
}

async function deploy(lab: AppLab): Promise<void> {
  provideImage(lab, postgresImage, 'docker.io/library/postgres:17');
  provideImage(lab, giteaImage, 'docker.io/gitea/gitea:1-rootless');
  await run(lab, 'init', '--template', 'gitea', '--failover', 'auto');
  const file = join(lab.directory, 'orion.yaml');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replaceAll('failover: auto', `failover: { afterSeconds: ${afterSeconds} }`),
  );
  await run(lab, 'apply', '-f', file, '--wait');
  await untilCopied(lab);
}

async function untilCopied(lab: AppLab): Promise<void> {
  await lab.cluster.ready();
  await lab.cluster.until('the app can fail over', async () =>
    (await lab.cluster.list<Volume>('volumes')).every(
      ({ status }) => status.fence?.acknowledged === true && status.copies?.[0]?.epoch === status.epoch,
    ),
  );
  await run(lab, 'volume', 'copy', 'gitea-db-data');
}

async function measure(lab: AppLab): Promise<Timeline> {
  const { node } = (await lab.replicaOf('gitea')).spec;
  const lost = present(
    lab.nodes.find(({ box }) => box.name === node),
    'the app has a node',
  ).box;
  const heir = present(
    lab.nodes.find(({ box }) => box !== lost),
    'there are two nodes',
  ).box;
  const url = `${await heir.reach(`http://${heir.address}:3000`)}/api/healthz`;
  lost.cut();
  const dueMs = performance.now() + afterSeconds * 1_000;
  const timeline: Timeline = {};
  const mark = (step: string): number =>
    (timeline[step] ??= Math.round((performance.now() - dueMs) / 100) / 10);
  await lab.cluster.until('Gitea responds', async () => {
    for (const replica of await lab.cluster.list<Assignment>('assignments')) {
      if (replica.spec.node !== heir.name) continue;
      mark(`${replica.spec.service} assigned`);
      if (replica.status.state === 'running') mark(`${replica.spec.service} runs`);
      if (isReady(replica)) mark(`${replica.spec.service} ready`);
    }
    return 'gitea ready' in timeline && (await request(url)).status === 200;
  });
  mark('response');
  lost.mend();
  await untilCopied(lab);
  return timeline;
}
