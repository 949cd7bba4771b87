// Power cuts and outages of a pair, while a client commits. Each returns when the volume has a current mirror again.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { supportedLevel } from '../../src/model/level.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { run } from '../machines/machine.ts';
import { currentBuild, previousRelease } from '../released/build.ts';
import { byFormerOwners, Client, type Database, sqlite } from './clients.ts';
import { patienceMs, type Step } from './fleet.ts';
import { agentDirectory, type Guest } from './guest.ts';
import { manifest, manifestWith, type Pair } from './pair.ts';

type Roles = Awaited<ReturnType<Pair['untilMirrored']>>;
type Role = 'owner' | 'mirror';

/** Several times what a cut takes after a commit. */
const slowFlushMs = 400;
const supportFile = join(projectRoot, 'dist/agent/volumes/devices/support.js');
const weakerPromise = /mirror may lack the last synced writes/;

/** Its log is short, so most commits overwrite it. Only those are a write and an empty flush, without ext4's journal. */
const overwriting: Database = {
  ...sqlite,
  async open(socket) {
    const query = await sqlite.open(socket);
    await query('pragma wal_autocheckpoint = 8');
    return query;
  },
};

export class Cuts {
  readonly writer: Client;
  readonly #pair: Pair;

  constructor(pair: Pair) {
    this.#pair = pair;
    this.writer = new Client(overwriting, pair.guests);
  }

  /** Waits for new acknowledgements, and returns the guest that has given the last. */
  async untilCommits(count = 1): Promise<Guest> {
    const { acknowledged } = this.writer;
    const [wanted, deadlineMs] = [acknowledged.length + count, performance.now() + patienceMs];
    while (acknowledged.length < wanted) {
      assert.ok(performance.now() < deadlineMs, 'the database commits nothing');
      await sleep(5);
    }
    return acknowledged.at(-1)!.guest;
  }

  /** Also checks the integrity of the database. */
  async assertNothingLost(): Promise<void> {
    const lost = await this.#pair.until('the rows are read', async () =>
      this.writer.lostOn(await this.untilCommits()),
    );
    assert.equal(lost.length, 0, `${lost.length} acknowledged rows are lost`);
    assert.equal(byFormerOwners(this.writer.acknowledged).length, 0, 'a former owner has acknowledged rows');
  }

  /** Eleven: every other one leaves a random half of the cached blocks. */
  powerCuts(): readonly Step[] {
    const kinds: Readonly<Record<string, readonly [cut: readonly Role[], first: readonly Role[]]>> = {
      'both, and the mirror returns first': [['owner', 'mirror'], ['mirror']],
      'the owner': [['owner'], []],
      'both, which return together': [
        ['owner', 'mirror'],
        ['owner', 'mirror'],
      ],
      'the mirror': [['mirror'], []],
      'both, and the owner returns first': [['owner', 'mirror'], ['owner']],
    };
    const cuts = (['mirror', 'owner'] as const)
      .flatMap((slow) => Object.entries(kinds).map(([name, [cut, first]]) => ({ name, cut, first, slow })))
      .map(({ name, cut, first, slow }, at): Step => [
        `power cut of ${name}; the ${slow} has the slower disk`,
        async () => {
          const roles = await this.#pair.untilMirrored();
          assert.doesNotMatch(String(roles.volume.status.warnings), weakerPromise);
          await this.#cutAfterCommit(roles, slow, cut, at % 2 === 0 ? 0 : at);
          await Promise.all(first.map((role) => roles[role].powerOn()));
          await this.assertNothingLost();
          await this.#heal();
        },
      ]);
    return [...cuts, ['power cut of both, in a flush of the mirror', () => this.#cutInFlush()]];
  }

  /** Right after a commit, the caches of write-through images are often empty. This cut is certain to lose cached writes. */
  async #cutInFlush(): Promise<void> {
    const { owner, mirror } = await this.#pair.untilMirrored();
    const { drive } = mirror;
    drive.delayFlushes(2_000);
    await until('the mirror flushes', () => drive.isFlushing && drive.hasCachedWrites);
    await this.#pullPlugs([owner, mirror]);
    assert.ok(drive.hasCachedWrites, 'the cut has lost no writes');
    drive.seed = 0;
    drive.delayFlushes(0);
    await this.#heal();
  }

  /** The pair runs the previous release. */
  upgrade(): readonly Step[] {
    const pair = this.#pair;
    const upgradeAgent = async (role: Role): Promise<void> => {
      const { [role]: guest, volume } = await pair.untilMirrored();
      // On a busy host, the restart of an agent can take long enough for a failover.
      await pair.client.apply(manifestWith({ failover: 'manual' }), { format: 'json' });
      await guest.replaceAgent(currentBuild.mainFile);
      await pair.until(`${guest.name} has the agent of this build`, async () => {
        const { nodes } = await pair.client.stats();
        return nodes[guest.name]?.level === supportedLevel;
      });
      await this.untilCommits();
      assert.equal((await pair.untilMirrored()).volume.status.device?.link, volume.status.device?.link);
      await pair.client.apply(manifest, { format: 'json' });
    };
    const upgradeFirst = async (): Promise<void> => {
      await pair.peer.kill('SIGTERM');
      pair.peer.mainFile = currentBuild.mainFile;
      pair.peer.start();
      await pair.until(
        'the level is that of this build',
        async () => (await pair.client.cluster()).level?.active === supportedLevel,
      );
      await upgradeAgent('owner');
    };
    const cutBoth = async (): Promise<void> => {
      const roles = await pair.untilMirrored();
      assert.doesNotMatch(String(roles.volume.status.warnings), weakerPromise);
      await this.#cutAfterCommit(roles, 'mirror', ['owner', 'mirror'], 0);
      await this.#heal();
      await this.assertNothingLost();
    };
    const upgradeSecond = async (): Promise<void> => {
      for (const role of ['mirror', 'owner'] as const) await upgradeAgent(role); // The cut may have swapped them.
      const { owner } = await pair.untilMirrored();
      await pair.until('the owner drops flushes', () =>
        owner.run('grep through /sys/block/drbd*/queue/write_cache'),
      );
    };
    return [
      [`the peer and the owner are upgraded from ${previousRelease}`, upgradeFirst],
      ['a power cut of both loses nothing while the mirror is not upgraded', cutBoth],
      ['both are upgraded, and the owner drops flushes in the same link', upgradeSecond],
    ];
  }

  outages(): Readonly<Record<string, Step[1]>> {
    const pair = this.#pair;
    return {
      'the mirror loses its power during a long flush of the owner': async () => {
        const { owner, mirror } = await pair.untilMirrored();
        await this.untilCommits(20);
        owner.drive.delayFlushes(8_000);
        await until('the owner flushes', () => owner.drive.isFlushing);
        owner.drive.delayFlushes(0);
        await this.#pullPlugs([mirror]);
        await this.untilCommits(3);
        await this.#heal();
      },

      'a switch is off, and the app is paused meanwhile and then continues': async () => {
        const { owner } = await pair.untilMirrored();
        const serverPid = (): Promise<string> => owner.run('pgrep -of "nc -ll -p 200[1]"');
        const before = await serverPid();
        const setCables = (...words: string[]): Promise<unknown> =>
          Promise.all(pair.guests.map(({ name }) => run('ip', ['link', 'set', name, ...words])));
        // It runs while the host cannot reach the guest.
        await owner.run(`(until grep -q 1 $(find /sys/fs/cgroup -name cgroup.freeze) && grep -q ' s-----' /proc/drbd; do sleep 2; done
          touch /run/paused) > /dev/null 2>&1 &`);
        await setCables('nomaster');
        await sleep(60_000);
        await setCables('master', 'lan');
        assert.equal(await this.untilCommits(3), owner);
        await this.#heal();
        await owner.run('[ -e /run/paused ]');
        assert.equal(await serverPid(), before);
      },

      'a stale mirror keeps its image while its owner does not reach it': async () => {
        const { owner, mirror } = await pair.untilMirrored();
        await owner.run(`ip route add blackhole ${mirror.address}`);
        await pair.until(
          'the mirror is lost',
          async () => (await this.#status()).mirror?.state === 'missing',
        );
        await pair.until('the owner calls its mirror', () => owner.run('grep WFConnection /proc/drbd'));
        await mirror.run(`grep '"isWhole":true' ${agentDirectory}/volumes/.devices/*/device.json`);
        await owner.run(`ip route del blackhole ${mirror.address}`);
        await this.#heal();
      },

      'a DRBD that is installed, but not loaded, must have the right version': async () => {
        const { mirror } = await pair.untilMirrored();
        const doctor = `printf '#!/bin/sh\\necho 9.2.12\\n' > /run/modinfo; chmod +x /run/modinfo; mount --bind /dev/null /proc/drbd
          PATH=/run:$PATH ${process.execPath} -e "import('${supportFile}').then((it) => it.findSyncProblem()).then(console.log)"`;
        assert.match(
          await mirror.run(`unshare --mount sh -e <<'END'\n${doctor}\nEND`),
          /would load DRBD 9\.2/,
        );
      },

      'a file system that ignores the attribute gets the weaker promise': async () => {
        const { mirror } = await pair.untilMirrored();
        await mirror.ignoreSyncAttribute();
        await mirror.killTunnel();
        await this.#untilWarned(/mirror may lack the last synced writes.*ignores chattr/);
        await this.#cutWeakMirror();
      },
    };
  }

  async #cutWeakMirror(): Promise<void> {
    const roles = await this.#pair.untilMirrored();
    const { owner, mirror } = roles;
    const kept = (): Promise<string> =>
      mirror.run(`ls ${agentDirectory}/volumes/.kept/*/data/db 2> /dev/null | wc -l`);
    const before = Number(await kept());
    await this.#cutAfterCommit(roles, 'mirror', ['owner', 'mirror'], 0);
    await mirror.powerOn();
    await this.#untilWarned(/does not fail over by itself.*power cut.*stale mirror/);
    await this.#heal();
    assert.equal(await this.untilCommits(), owner);
    assert.equal(Number(await kept()), before + 1);
  }

  async #cutAfterCommit(roles: Roles, slow: Role, cut: readonly Role[], seed: number): Promise<void> {
    await this.untilCommits(10);
    roles[slow].drive.delayFlushes(slowFlushMs);
    await this.untilCommits(4);
    await this.#pullPlugs(cut.map((role) => roles[role]));
    for (const role of cut) roles[role].drive.seed = seed;
    roles[slow].drive.delayFlushes(0);
  }

  /** The peer restarts, too. */
  async #pullPlugs(guests: readonly Guest[]): Promise<void> {
    await Promise.all(guests.map((guest) => guest.pullPlug()));
    for (const guest of guests) this.writer.hangUp(guest);
    this.#pair.peer.start();
  }

  async #heal(): Promise<void> {
    await Promise.all(this.#pair.guests.map((guest) => guest.powerOn()));
    await this.untilCommits();
    await this.#pair.untilMirrored();
  }

  async #status(): Promise<Roles['volume']['status']> {
    return (await this.#pair.client.get('volumes', 'notes')).status;
  }

  #untilWarned(pattern: RegExp): Promise<unknown> {
    return this.#pair.until(
      `the volume warns: ${pattern}`,
      async () => assert.match(String((await this.#status()).warnings), pattern) === undefined,
    );
  }
}
