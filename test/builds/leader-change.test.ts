// A build with a secret in a secure cluster, whose leader dies meanwhile.

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { randomId } from '../../src/lib/hash.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { canRunApps } from '../apps/app-lab.ts';
import { image, startLoneEngine } from '../apps/engines.ts';
import { orion } from '../cli/terminal.ts';
import { makeAgent } from '../e2e/agent.ts';
import { Cluster } from '../e2e/cluster.ts';
import { equip, tokenFor } from '../e2e/locked.ts';

test.skipIf(!canRunApps)('a build outlives its leader, and leaves its secret nowhere', async () => {
  const { engine, close } = await startLoneEngine();
  onTestFinished(close);
  const cluster = await Cluster.create({ agents: 0 });
  onTestFinished(() => cluster.stop());
  const prefix = ['env', `CONTAINER_HOST=unix://${engine.socket}`];
  cluster.agents.push(
    makeAgent({ directory: cluster.directory, id: 'node-1', peers: cluster.peerUrls(), prefix }),
  );
  const signer = await equip(cluster);
  await cluster.startAll();
  await cluster.atHighestLevel();
  const env = { ORION_TOKEN: await tokenFor(cluster, 'ann'), ORION_CA: signer.certificate };
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const { exitCode, stdout, stderr } = await orion(
      [...args, '--peers', cluster.peerUrls().join(',')],
      env,
      {},
      { input },
    );
    if (exitCode !== 0) throw new Error(stderr);
    return stdout;
  };
  const [secret, gate] = [randomId(), randomId()];
  const directory = fs.mkdtempSync(join(engine.directory, 'app-'));
  fs.writeFileSync(
    join(directory, 'Dockerfile'),
    `FROM ${image}
    COPY . .
    RUN --mount=type=secret,id=token cat /run/secrets/token && busybox rev /run/secrets/token > /reversed
    RUN touch /${gate} && while [ -e /${gate} ]; do sleep 0.1; done
    CMD ["sleep", "3600"]`,
  );
  const web = {
    name: 'web',
    source: '.',
    dockerfile: { secrets: ['token'] },
    container: { network: 'none' },
  };
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'shop' },
    spec: { services: [web] },
  };
  fs.writeFileSync(join(directory, 'orion.yaml'), JSON.stringify(manifest));
  await run(['secret', 'set', 'token', '-f', '-'], `${secret}\n`);
  await run(['apply', '-f', join(directory, 'orion.yaml')]);
  const findGate = (): string | undefined =>
    namesIn('/proc')
      .map((pid) => `/proc/${pid}/root/${gate}`)
      .find((path) => fs.existsSync(path));
  await cluster.until(
    'the last step runs',
    async () => (await run(['logs', 'web'])).includes('***') && findGate(),
    300_000,
  );

  await (await cluster.leader()).kill();
  await cluster.leader();
  fs.rmSync(await cluster.until('the step still runs', findGate));
  await cluster.untilRuns('web', 1, 300_000);

  const logs = await cluster.until('the log is read', () => run(['logs', 'web']));
  expect(logs.match(/building Dockerfile/g)).toHaveLength(1);
  const filesWith = (text: string): string =>
    spawnSync('grep', ['-rlF', text, cluster.directory, engine.directory], { encoding: 'utf8' }).stdout;
  expect(filesWith(secret.split('').toReversed().join(''))).toContain('/archives/');
  expect(filesWith(secret)).toBe('');
});
