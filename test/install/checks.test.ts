// What `orion doctor` finds on a machine, and what it advises.

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { examine } from '../../src/cli/install/checks.ts';
import type { Examined, Finding } from '../../src/cli/install/finding.ts';
import type { InstalledMachine } from '../../src/cli/install/machine.ts';
import { askNeighbours } from '../../src/cli/install/neighbours.ts';
import type { System } from '../../src/cli/install/system.ts';
import { testCluster } from '../security/test-cluster.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const machine: InstalledMachine = {
  role: 'founder',
  name: 'pi-1',
  cluster: 'home',
  peers: ['https://10.0.0.1:6060'],
};
const answers = { url: 'https://10.0.0.1:6060', aheadMs: 300, problem: '' };

/** `run`: answers what `systemctl` does. */
async function siteOf(changes: Partial<Examined>, run: System['run'] = () => ''): Promise<Examined> {
  const directory = await tempDirectory();
  const cluster = await testCluster();
  for (const role of ['peer', 'agent'] as const) {
    mkdirSync(join(directory, role), { mode: 0o700 });
    await cluster.equip(join(directory, role), { role, name: 'pi-1' });
  }
  const units = join(directory, 'etc/systemd/system');
  mkdirSync(units, { recursive: true });
  writeFileSync(join(units, 'orion-agent.service'), `EnvironmentFile=${directory}/orion.env\n`);
  return {
    machine,
    directory,
    neighbours: [answers],
    system: { root: directory, isRoot: true, hasSystemd: true, run, asRoot: () => 1 },
    ...changes,
  };
}

const about = (findings: readonly Finding[], check: string): Finding | undefined =>
  findings.find((finding) => finding.check === check);

test('a sound box has nothing to mend', async () => {
  const findings = await examine(await siteOf({}));
  // How fast the disk of this machine is says nothing about the program.
  expect(findings.filter(({ state, check }) => state !== 'good' && check !== 'disk')).toEqual([]);
  expect(about(findings, 'services')?.found).toContain('pi-1 in cluster home');
});

test('services that have ended, silent peers, wrong clocks and open keys are found, each with its remedy', async () => {
  const silent = { url: 'https://10.0.0.2:6060', aheadMs: undefined, problem: 'connect EHOSTUNREACH' };
  const ahead = { url: 'https://10.0.0.3:6060', aheadMs: -3_600_000, problem: '' };
  const site = await siteOf({ neighbours: [answers, silent, ahead] }, () => {
    throw new Error('inactive');
  });
  chmodSync(join(site.directory, 'agent', 'credentials.json'), 0o644);
  const findings = await examine(site);
  expect(about(findings, 'services')).toMatchObject({
    state: 'wrong',
    remedy: expect.stringContaining('journalctl -u orion-peer.service'),
  });
  expect(about(findings, 'ports')).toMatchObject({
    state: 'warning',
    found: expect.stringContaining('10.0.0.2'),
  });
  expect(about(findings, 'clock')).toMatchObject({
    state: 'warning',
    found: expect.stringContaining('3600 s away'),
  });
  expect(about(findings, 'permissions')).toMatchObject({
    state: 'wrong',
    remedy: expect.stringContaining('chmod 600'),
  });
});

test('a damaged list of peers does not keep the doctor from its work', async () => {
  const { directory } = await siteOf({});
  writeFileSync(join(directory, 'agent', 'peers.json'), '{"format":1,"pe');
  expect(await askNeighbours({ ...machine, peers: [] }, directory)).toEqual([]);
});
