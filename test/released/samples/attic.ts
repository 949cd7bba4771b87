// A cluster of its own, with an adopted container. Its second machine has taken over from the first. It then got a witness, a default
// target and a recovery sheet.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stopAgent } from '../../../agent/stopping.ts';
import type { OrionClient } from '../../../src/client/index.ts';
import { present } from '../../../src/lib/assert.ts';
import { supportedLevel } from '../../../src/model/level.ts';
import { isWitness } from '../../../src/model/scheduling/witness.ts';
import { type Build, currentBuild } from '../build.ts';
import { accessTo, clientFor, eventually, invitationIn, Machine, orionOf } from '../installed.ts';
import { registryImage } from '../servers.ts';
import type { Site } from '../site.ts';
import type { Sample } from './sample.ts';
import { soon } from './volumes.ts';

const letter = 'written under Podman\n';

class Attic {
  readonly root: string;
  readonly lost: Machine;
  readonly survivor: Machine;
  readonly witness: Machine;
  /** It has nothing but the sheet. */
  readonly successor: Machine;
  readonly #engine: string | undefined;

  constructor(site: Site) {
    this.root = site.path('attic');
    this.#engine = site.engine?.socket;
    const machine = (number: number, root = this.root): Machine =>
      new Machine({
        root,
        id: `attic-${number}`,
        address: `127.84.1.${number}:16060`,
        engine: this.#engine,
      });
    [this.lost, this.survivor, this.witness] = [machine(1), machine(2), machine(3)];
    this.successor = machine(4, site.path('successor'));
  }

  get client(): OrionClient {
    return clientFor(accessTo(this.root, [this.lost, this.survivor]));
  }

  orion(build: Build, ...args: readonly string[]): Promise<string> {
    return orionOf({ ...build, engine: this.#engine }, this.root, ...args);
  }

  async volume(): Promise<string> {
    return present((await this.client.app('letters')).status.volumes[0], 'the app has a volume');
  }

  /** Turns its machines off after `work`. */
  async during(work: () => Promise<void>): Promise<void> {
    const machines = [this.lost, this.survivor, this.witness, this.successor];
    try {
      await work();
    } catch (error) {
      process.stderr.write(machines.map((machine) => machine.logs()).join('\n'));
      throw error;
    } finally {
      await Promise.all(machines.map(powerOff));
    }
  }
}

async function powerOff(machine: Machine): Promise<void> {
  if (machine.isRunning) await stopAgent(join(machine.directory, 'agent'), { services: true });
  await machine.stop();
}

const letterOn = ({ directory }: Machine, volume: string): string =>
  readFileSync(join(directory, 'agent/volumes', volume, 'data/letter'), 'utf8');

/** Starts the survivor and the witness with this build. */
const whileRuns = (use: (attic: Attic) => Promise<void>) => (site: Site) => {
  const attic = new Attic(site);
  return attic.during(async () => {
    const machines = [attic.survivor, attic.witness];
    await Promise.all(machines.map((machine) => machine.startUnit('peer', currentBuild)));
    await Promise.all(machines.map((machine) => machine.startUnit('agent', currentBuild)));
    await use(attic);
  });
};

export const attic: Sample = {
  level: 5,
  needsEngine: true,

  write(site, { build }) {
    const it = new Attic(site);
    const { lost, survivor, witness } = it;
    site.write('attic/letters/letter', letter);
    site.write('attic/usb/.keep', '');
    return it.during(async () => {
      const founded = await lost.start(build, ['init', '--name', 'attic']);
      site.write('attic/key', present(/\w{7}(-\w{7}){7}/.exec(founded)?.[0], 'it prints a recovery key'));
      await eventually(
        'its node is ready',
        async () => (await it.client.get('nodes', lost.id)).status.state === 'ready',
      );
      const mount = `${join(it.root, 'letters')}:/letters`;
      present(site.engine, 'the sample has an engine').podman(
        'run',
        '-d',
        '--name',
        'letters',
        '--stop-timeout',
        '1',
        '-v',
        mount,
        registryImage, // The cluster would store any other image, and so would this repository.
        'sleep',
        '86400',
      );
      const adopted = await it.orion(build, 'adopt', '--yes');
      assert.match(adopted, /^letters +adopt/m);

      await survivor.start(build, ['join', invitationIn(founded)]);
      await eventually(
        'the second has a copy',
        async () => (await it.client.get('volumes', await it.volume())).status.copies?.[0],
      );
      await powerOff(lost);
      await eventually('the survivor takes over', () =>
        it.orion(build, 'cluster', 'takeover', '--yes', '--data-dir', survivor.directory),
      );
      await witness.start(build, ['join', (await it.orion(build, 'cluster', 'invite', '--witness')).trim()]);

      await it.orion(build, 'target', 'add', 'usb', join(it.root, 'usb'), '--default', '--node', survivor.id);
      await it.client.volume(await it.volume()).backup(soon());
      await it.orion(build, 'cluster', 'backup');
      site.write('attic/sheet.txt', await it.orion(build, 'cluster', 'recovery-sheet', '--key', 'key'));
    });
  },

  uses: {
    'the witness, the adopted app, the default target, the sheet and the takeover are known': whileRuns(
      async (it) => {
        const { client, lost, survivor, witness } = it;
        await eventually(
          'the level rises',
          async () => (await client.cluster()).level?.active === supportedLevel,
        );
        assert.ok(isWitness(await client.get('nodes', witness.id)));
        const { metadata, spec, status } = await client.get('volumes', await it.volume());
        assert.deepEqual([spec.backup?.to, status.original?.node], ['usb', lost.id]);
        assert.equal(letterOn(survivor, metadata.name), letter);
        const report = await it.orion(currentBuild, 'cluster', 'status');
        assert.match(report, /attic-1 was lost in a takeover/);
        assert.doesNotMatch(report, /recovery sheet/);
        assert.match(await lost.start(currentBuild, ['init']), /has given way, because attic-2/);
      },
    ),
  },

  usesOfEngine: {
    'after the loss of all its machines, the sheet brings the adopted data back': (site) => {
      const it = new Attic(site);
      site.write('successor/.keep', '');
      return it.during(async () => {
        const table = await it.successor.start(currentBuild, [
          'init',
          '--restore',
          join(it.root, 'sheet.txt'),
        ]);
        const volume = present(/^volume\/(\S+) +back/m.exec(table)?.[1], `a volume is back: ${table}`);
        assert.equal(letterOn(it.successor, volume), letter);
      });
    },
  },
};
