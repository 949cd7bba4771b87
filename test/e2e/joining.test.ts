// A protected cluster of real processes, from its founding: boxes join with tokens, one loses its disk, and the authority is replaced.

import { execFile } from 'node:child_process';
import { createWriteStream, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { type Founded, foundCluster } from '../../src/platform/pki/bootstrap.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { joinCluster } from '../../src/platform/pki/joining.ts';
import { ownAddresses } from '../../src/platform/pki/own-addresses.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { journey } from '../journey.ts';
import { makeAgent } from './agent.ts';
import { Cluster } from './cluster.ts';
import { removeTestDirectory } from './leftovers.ts';
import { tokenFor } from './locked.ts';
import { configFileOf, configOf, makePeer, type Peer } from './peer.ts';
import { freePorts } from './ports.ts';
import { mainFile, Program } from './program.ts';

interface Box {
  readonly name: string;
  readonly peer: Peer;
  readonly agent: Program;
}

let directory: string;
let cluster: Cluster;
let founded: Founded;
let client: OrionClient;
/** For the next box. */
let token: string;
let recoveryKey: string;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'orion-locked-'));
  mkdirSync(join(directory, 'logs'));
  cluster = new Cluster(directory, []);
  const { peer, agent, name } = await makeBox('pi-1', []);
  for (const { dataDir } of [peer, agent]) mkdirSync(dataDir);
  writeFileSync(cluster.configFile, configOf([peer]));
  const recovery = newRecoveryKey();
  recoveryKey = recovery.text;
  founded = await foundCluster({
    peer: { name, directory: peer.dataDir },
    agent: { name: agent.id, directory: agent.dataDir },
    addresses: ownAddresses(),
    api: peer.api.replace('http://', ''),
    recoveryKey: recovery.publicKey,
    nowMs: Date.now(),
    inviteSeconds: 900,
    issue: issueHere,
  });
  peer.start();
  agent.start();
  const own = await tokenFor(cluster, 'ann');
  client = new OrionClient({ peers: [peer.api], ca: founded.authority, token: own });
  ({ token } = founded);
});

afterAll(async () => {
  await cluster.stop();
  await removeTestDirectory(directory);
});

async function makeBox(name: string, urls: readonly string[]): Promise<Box> {
  const peer = makePeer({ directory, id: name, ports: await freePorts(2), join: urls });
  const agent = makeAgent({ directory, id: `${name}-agent`, peers: [peer.api, ...urls] });
  cluster.peers.push(peer);
  cluster.agents.push(agent);
  return { name, peer, agent };
}

/** As `orion cluster join` does on a new box. */
async function joinMachine({ name, peer, agent }: Box, invitation: string): Promise<string> {
  const joins = { api: peer.api, raft: peer.raft };
  const answer = await joinCluster(invitation, [
    { role: 'peer', name, directory: peer.dataDir, addresses: ownAddresses(), joins },
    { role: 'agent', name: agent.id, directory: agent.dataDir, addresses: [] },
  ]);
  const others = cluster.peers.filter(({ id }) => answer.peers.some((one) => one.id === id && id !== name));
  writeFileSync(configFileOf(directory, name), configOf([...others, peer]));
  peer.start();
  agent.start();
  return answer.next ?? '';
}

const voters = async (): Promise<readonly string[]> =>
  (await client.cluster()).peers.filter(({ voter }) => voter).map(({ id }) => id);

const readyNodes = async (): Promise<number> =>
  (await client.list('nodes')).items.filter(({ status }) => status.state === 'ready').length;

journey('a cluster grows, loses disks and is restored', (step) => {
  step('three boxes become three voters, each with a node', async () => {
    const [first] = cluster.peers;
    const urls = [first?.api ?? ''];
    const second = await makeBox('pi-2', urls);
    token = await joinMachine(second, token);
    await cluster.until('the second box is a learner', async () => {
      const { peers } = await client.cluster();
      return peers.some(({ id, role }) => id === 'pi-2' && role === 'learner');
    });
    expect(await voters()).toEqual(['pi-1']);
    token = await joinMachine(await makeBox('pi-3', urls), token);
    await cluster.until('three peers vote', async () => (await voters()).length === 3);
    await cluster.until('three nodes are ready', async () => (await readyNodes()) === 3);
    const { mode, machines } = await client.security();
    expect(mode).toBe('locked');
    expect(machines).toHaveLength(6);
    expect(machines.every(({ renewed }) => renewed)).toBe(true);
  });

  step('a box that lost its disks comes back under its name', async () => {
    const peer = cluster.peers[2];
    const agent = cluster.agents[2];
    if (peer === undefined || agent === undefined) throw new Error('there are three boxes');
    const box = { name: 'pi-3', peer, agent };
    const lost = present(
      (await client.cluster()).peers.find(({ id }) => id === box.name),
      'it is a member',
    );
    await Promise.all([peer.kill(), agent.kill()]);
    for (const { dataDir } of [peer, agent]) rmSync(dataDir, { recursive: true });
    const { token: invitation } = await client.invite({ role: 'peer' });
    // Refused while the box may be there.
    await cluster.until('it joins again', async () => (await joinMachine(box, invitation)) !== '');
    await cluster.until('three peers vote again', async () => {
      const { peers } = (await client.stats()).cluster; // Only the leader has contact with all.
      expect(peers.map(({ storeId }) => storeId)).not.toContain(lost.storeId);
      if (peers.length === 3 && peers.every(({ voter, lastContactMs }) => voter && lastContactMs !== null))
        return true;
      throw new Error(JSON.stringify(peers));
    });
    await cluster.until('its node is ready again', async () => (await readyNodes()) === 3);
  });

  step(
    'the recovery key brings the cluster back from a backup, with the access tokens of before',
    async () => {
      const backupFile = join(directory, 'home.backup');
      await pipeline(client.backup(), createWriteStream(backupFile));
      await Promise.all([...cluster.peers, ...cluster.agents].map((one) => one.kill()));
      const keyFile = join(directory, 'recovery-key');
      writeFileSync(keyFile, recoveryKey);
      const first = present(cluster.peers[0], 'there is a first box');
      const dataDir = join(directory, 'restored');
      const place = ['--config', cluster.configFile, '--id', first.id, '--data-dir', dataDir];
      const restore = (...more: string[]): Promise<unknown> =>
        promisify(execFile)(process.execPath, [mainFile, 'restore', backupFile, ...place, ...more], {
          env: { HOME: directory },
        });
      await expect(restore()).rejects.toThrow('--key');
      await restore('--key', keyFile);
      const logFile = join(directory, 'logs', 'restored.log');
      const restored = new Program({ id: 'restored', args: ['peer', 'start', ...place], dataDir, logFile });
      cluster.peers.push(Object.assign(restored, { api: first.api, raft: first.raft }));
      restored.start();
      const { machines } = await cluster.until('the restored peer serves', async () => {
        const security = await client.security();
        // Those that are no members any more have to join again.
        return security.machines.filter(({ role }) => role === 'peer').length === 1 && security;
      });
      expect(machines.filter(({ role }) => role === 'agent')).toHaveLength(3);
      expect((await client.invite({ role: 'peer' })).token).not.toBe('');
      const own = await promisify(execFile)(process.execPath, [mainFile, 'whoami'], {
        env: { HOME: directory },
        cwd: directory,
      });
      expect(own.stdout).toMatch(/restore-.*admin/s);
    },
  );
});
