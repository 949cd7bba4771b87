// Builds the layers of an image, and caches each below ORION_TEST_PROGRAMS under a digest of its inputs.
// The versions of Debian's packages are no input: delete the cache to get newer ones.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { programs } from '../../machines/engines.ts';
import { run } from '../../machines/machine.ts';
import { type Image, type Layer, sourceDirectory } from './image.ts';

export interface BuiltLayer {
  /** An uncompressed tar file. */
  readonly file: string;
  /** Its SHA-256, in hex. */
  readonly digest: string;
}

export const entrypointPath = '/usr/local/bin/docker-entrypoint.sh';

const environments = join(programs, 'real-apps');
const cache = join(environments, 'layers');
const script = join(sourceDirectory, 'images/layer.sh');

/** From the base up. */
export async function buildLayers({ debian, layers, entrypoint }: Image): Promise<readonly BuiltLayer[]> {
  const built = [await cached([debian], (work) => runScript('base', work, debian))];
  for (const layer of [...layers, { files: { [entrypointPath]: entrypoint } }]) {
    const inputs = [built.map(({ digest }) => digest), layer, contentsOf(layer)];
    built.push(await cached(inputs, (work) => change(work, layer, built)));
  }
  return built;
}

function contentsOf({ files = {}, conda = {} }: Layer): unknown {
  return [
    Object.values(files).map((file) => fs.readFileSync(join(sourceDirectory, file), 'utf8')),
    // One file for each package, named after its version and build.
    Object.values(conda).map((name) => fs.readdirSync(join(environments, name, 'conda-meta'))),
  ];
}

/** `make` writes layer.tar to an empty directory. */
async function cached(inputs: unknown, make: (work: string) => Promise<unknown>): Promise<BuiltLayer> {
  const key = createHash('sha256').update(fs.readFileSync(script)).update(JSON.stringify(inputs));
  const entry = join(cache, key.digest('hex').slice(0, 32));
  const [file, digestFile] = [`${entry}.tar`, `${entry}.sha256`];
  if (!fs.existsSync(digestFile)) {
    fs.mkdirSync(cache, { recursive: true });
    const work = fs.mkdtempSync(`${entry}.`);
    try {
      await make(work);
      fs.writeFileSync(join(work, 'sha256'), await run('sha256sum', ['layer.tar'], work));
      fs.renameSync(join(work, 'layer.tar'), file);
      fs.renameSync(join(work, 'sha256'), digestFile);
    } finally {
      await run('rm', ['-rf', '--one-file-system', work]);
    }
  }
  return { file, digest: fs.readFileSync(digestFile, 'utf8').slice(0, 64) };
}

async function change(work: string, layer: Layer, below: readonly BuiltLayer[]): Promise<void> {
  const copies = [
    ...Object.entries(layer.files ?? {}).map(([to, from]) => ({ to, from: join(sourceDirectory, from) })),
    ...Object.entries(layer.conda ?? {}).map(([to, from]) => ({ to, from: join(environments, from) })),
  ];
  fs.mkdirSync(join(work, 'files'));
  for (const { from, to } of copies) {
    const target = join(work, 'files', to);
    fs.mkdirSync(dirname(target), { recursive: true });
    await run('cp', ['-a', from, target]);
  }
  await run('chmod', ['-R', 'a+rX', join(work, 'files')]);
  const packages = layer.packages?.join(' ') ?? '';
  await runScript('change', work, packages, layer.script ?? '', ...below.map(({ file }) => file));
}

const runScript = (...args: readonly string[]): Promise<string> =>
  run('unshare', ['--mount', script, ...args]);
