// Two guests and one peer, with SQLite on a synchronous volume: the smallest cluster that has a mirror, so that it can be stored.
// Its addresses are fixed, and it is insecure, so that no certificate of a stored one expires.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Volume } from '../../src/model/objects.ts';
import { losslessTargetOf, obstacleToSync } from '../../src/model/volumes/mirrors.ts';
import { makeAgent } from '../e2e/agent.ts';
import { configOf, makePeer, type Peer } from '../e2e/peer.ts';
import { until } from '../e2e/until.ts';
import type { Build } from '../released/build.ts';
import { manifestOf, sh } from '../released/samples/sample.ts';
import { Client, sqlite } from './clients.ts';
import type { FileSystem } from './drive.ts';
import { patienceMs, peerAddresses, sqliteCommand, type Step } from './fleet.ts';
import { Guest } from './guest.ts';

export const manifestWith = (volume: object): string =>
  manifestOf('notes', {
    volumes: [{ name: 'notes', sync: true, size: '64Mi', ...volume }],
    services: [
      {
        name: 'notes',
        path: '/',
        command: sh(sqliteCommand(sqlite.port, '$ORION_VOLUME_NOTES')),
        mounts: [{ volume: 'notes' }],
      },
    ],
  });

export const manifest = manifestWith({});

/** expected.json of a stored pair. */
export interface Expected {
  /** The ids that SQLite has acknowledged. */
  readonly rows: readonly number[];
  readonly volume: Volume;
}

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

export class Pair {
  readonly directory = mkdtempSync(join(tmpdir(), 'orion-pair-'));
  readonly peer: Peer;
  readonly guests: readonly Guest[];
  readonly client: OrionClient;
  readonly #database: Client;

  /** After `enterNamespaces`. Nothing runs yet. */
  constructor({ mainFile }: Build) {
    const { directory } = this;
    const host = present(peerAddresses[0], 'the bridge has an address for a peer');
    const peer = makePeer({ directory, id: 'peer-1', ports: [6_060, 7_060], join: [], host });
    const agents = [1, 2].map((at) =>
      makeAgent({ directory, id: `node-${at}`, peers: [peer.api], insecure: true }),
    );
    for (const program of [peer, ...agents]) program.mainFile = mainFile;
    for (const name of ['logs', ...agents.map(({ id }) => id)])
      mkdirSync(join(directory, name), { mode: 0o700 });
    writeFileSync(join(directory, 'cluster.toml'), configOf([peer]));
    this.peer = peer;
    this.guests = agents.map((agent, at) => new Guest(at + 1, agent, peer));
    this.client = new OrionClient({ peers: [peer.api] });
    this.#database = new Client(sqlite, this.guests);
  }

  /** Each guest gets the directory of its name as that of its agent. */
  async start(fileSystem: FileSystem = 'ext4'): Promise<void> {
    for (const guest of this.guests) await guest.create({ fileSystem, hasPodman: false });
    await Promise.all(this.guests.map((guest) => guest.powerOn()));
  }

  async untilAble(): Promise<void> {
    await this.until('both nodes have DRBD', async () => {
      const { items } = await this.client.list('nodes');
      return items.filter((node) => obstacleToSync(node) === undefined).length === 2;
    });
  }

  async pullPlugs(): Promise<void> {
    await Promise.all([...this.guests.map((guest) => guest.pullPlug()), this.peer.kill()]);
  }

  /** Until one fails. Then it ends this program. */
  async play(steps: readonly Step[]): Promise<never> {
    write(`logs in ${this.directory}/logs`);
    const counts = { passed: 0, failed: 0 };
    for (const [name, step] of steps) {
      const startedMs = performance.now();
      const failure = await step().then(() => undefined, messageOf);
      const seconds = Math.round((performance.now() - startedMs) / 1_000);
      write(`${name} (${seconds} s): ${failure === undefined ? 'passed' : `failed: ${failure}`}`);
      counts[failure === undefined ? 'passed' : 'failed'] += 1;
      if (failure !== undefined) break;
    }
    await this.pullPlugs();
    if (counts.failed === 0) rmSync(this.directory, { recursive: true });
    write(`${counts.passed} passed, ${counts.failed} failed`);
    process.exit(counts.failed === 0 ? 0 : 1);
  }

  /** Reads seldom, since the guests need the CPU. */
  until<T>(what: string, probe: () => Promise<T | false | undefined>): Promise<T> {
    return until(what, () => sleep(400).then(probe), patienceMs);
  }

  /** Only the owner's report gives `usedPercent`, so this is not what the log had before a restart. */
  untilMirrored(): Promise<{ readonly volume: Volume; readonly owner: Guest; readonly mirror: Guest }> {
    return this.until('the mirror is current', async () => {
      const volume = await this.client.get('volumes', 'notes');
      const { node, usedPercent, losesNothing } = volume.status;
      const [owner, mirror] = [node, losslessTargetOf([volume])].map((name) =>
        this.guests.find((guest) => guest.name === name),
      );
      assert.ok(owner && mirror && usedPercent !== undefined && losesNothing, JSON.stringify(volume.status));
      return { volume, owner, mirror };
    });
  }

  /** Waits until `guest` serves the database, and it is intact. */
  async rowsOn(guest: Guest): Promise<number[]> {
    const { list } = await this.until(`${guest.name} serves the database`, () =>
      this.#database.with(guest, async (query) => ({ list: await query(sqlite.list) })),
    );
    return (list.match(/\d+/g) ?? []).map(Number).toSorted((a, b) => a - b);
  }

  /** Commits each row by itself. */
  async insert(guest: Guest, ids: readonly number[]): Promise<void> {
    await this.#database.with(guest, async (query) => {
      for (const id of ids) await query(`insert into rows values (${id}, 'row ${id}')`);
    });
  }
}
