// The arm64 tarball under qemu-user. A wrapper replaces its Node, so the host needs no binfmt handler.

import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findProgram } from '../agent/containers/engine.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { mainFile } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { Namespace, whyNoNamespaces } from '../hosts/namespace.ts';
import { release, run, start } from './tools.ts';

const qemu = findProgram('qemu-aarch64');
const libraries = '/usr/aarch64-linux-gnu';
const canRun =
  whyNoNamespaces === undefined && qemu !== undefined && existsSync(libraries) && process.arch === 'x64';

test.runIf(canRun)('the arm64 tarball runs a peer, an agent and a service', async () => {
  const out = temporaryDirectory();
  const at = (path: string): string => join(out, path);
  const [tarball = '', runFile = ''] = await release({ arch: 'arm64', only: ['tar.gz', 'run'], out });
  await expect(run(runFile)).rejects.toThrow(/for Linux aarch64.* Linux x86_64/);
  await run('tar', '-xzf', tarball, '-C', out);
  const node = at('orion/bin/node');
  renameSync(node, at('node'));
  writeFileSync(at('path.cjs'), `process.execPath = '${node}';`);
  writeFileSync(node, `#!/bin/sh\nexec ${qemu} -L ${libraries} ${at('node')} -r ${at('path.cjs')} "$@"\n`, {
    mode: 0o755,
  });
  const modules = (await run('find', at('orion'), '-name', '*.node')).split('\n');
  expect(await run(node, '-p', 'process.argv.slice(1).map(require).length', ...modules)).toBe('2');

  const network = await Namespace.start();
  onTestFinished(() => network.close());
  const api = 'http://127.0.0.1:6060';
  const inside = [...network.prefix, 'env', '-C', out, `HOME=${out}`, `ORION_PEERS=${api}`];
  const orion = (...args: string[]): Promise<string> => run(...inside, process.execPath, mainFile, ...args);
  writeFileSync(
    at('cluster.toml'),
    `[cluster]\nname = "arm"\n[[peer]]\nid = "a"\napi = "${api}"\nraft = "127.0.0.1:7060"\n`,
  );
  start(
    ...inside,
    at('orion/bin/orion'),
    'peer',
    'start',
    '--config=cluster.toml',
    '--id=a',
    '--data-dir=peer',
  );
  start(
    ...inside,
    at('orion/bin/orion'),
    'agent',
    'start',
    `--peers=${api}`,
    '--node-id=a',
    '--data-dir=agent',
  );
  await until(
    'the node has registered',
    async () => (await orion('describe', 'node', 'a')).includes('arm64'),
    400_000,
  );
  const service = {
    name: 'arch',
    command: [node, '-e', 'console.log(process.arch); setInterval(() => {}, 1e6)'],
  };
  const config = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'arch' },
    spec: { services: [{ ...service, path: out }] },
  };
  writeFileSync(at('orion.yaml'), JSON.stringify(config));
  await orion('apply', '-f', 'orion.yaml');
  await until('the service runs', async () => (await orion('logs', 'arch')).includes('arm64'));
});
