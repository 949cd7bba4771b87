// Takeovers on installed machines whose other side is only cut off, or comes back (docs/internals/takeover.md).

import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Alert } from '../../src/features/alerts/schema.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { until } from '../e2e/until.ts';
import { journey } from '../journey.ts';
import { canHost, Hosts } from './hosts.ts';
import { Machine } from './machine.ts';
import { hasAddress, sharedAddress } from './router.ts';

/** Appends the path of each request to a file in its volume, and responds with the file. Each start leaves a line, too. */
const program = `const fs = require('fs'), file = process.env[process.env.VOLUME] + '/notes';
fs.appendFileSync(file + '.starts', 'start\\n');
require('http').createServer(({ url }, response) => {
  fs.appendFileSync(file, url.slice(1), { flush: true });
  response.end(fs.readFileSync(file));
}).listen(process.env.PORT_HTTP);`;

const ports = { notes: 3_000, later: 3_001 };

const manifestOf = (name: keyof typeof ports): string =>
  JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name },
    spec: {
      volumes: [{ name, everySeconds: 2 }],
      services: [
        {
          name,
          path: '/',
          command: [process.execPath, '-e', program],
          env: { VOLUME: `ORION_VOLUME_${name.toUpperCase()}` },
          mounts: [{ volume: name }],
          ports: [{ name: 'http', publish: ports[name] }],
        },
      ],
    },
  });

async function type(machine: Machine, line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await machine.type(line);
  if (exitCode !== 0) throw new Error(`${machine.box.name}: ${line}: ${stderr}${stdout}`);
  return stdout;
}

const read = async <Value>(machine: Machine, words: string): Promise<Value> =>
  JSON.parse(await type(machine, `orion ${words} -o json`));

/** Each look starts a CLI, so it looks less often than `until`. */
const eventually = <Value>(what: string, probe: () => Promise<Value | undefined | false>): Promise<Value> =>
  until(what, async () => {
    await sleep(1_000);
    return probe();
  });

const write = ({ box }: Machine, app: keyof typeof ports, text: string): Promise<string> =>
  until(`${app} responds on ${box.name}`, async () => {
    const url = await box.reach(`http://${box.address}:${ports[app]}/${text}`);
    const response = await fetch(url, { signal: AbortSignal.timeout(10_000) });
    return response.ok && response.text();
  });

const volumes = '/var/lib/orion/agent/volumes';
const directoriesOn = (machine: Machine): readonly string[] =>
  machine.files(volumes).filter((name) => !name.startsWith('.'));

const untilCopied = (machine: Machine, holder: string, volume = 'notes'): Promise<unknown> =>
  eventually(`${holder} has a copy`, async () => {
    await type(machine, `orion volume copy ${volume}`);
    return (await read<Volume>(machine, `get volume ${volume}`)).status.copies?.some(
      ({ node }) => node === holder,
    );
  });

const untilFires = (machine: Machine, alert: string): Promise<unknown> =>
  eventually(`${alert} fires on ${machine.box.name}`, async () =>
    (await read<Alert>(machine, `get alert ${alert}`)).status.incidents.some(
      ({ state }) => state === 'firing',
    ),
  );

async function admit(member: Machine, other: Machine, options = ''): Promise<void> {
  const invitation = await type(member, `orion cluster invite ${options}`);
  await type(other, `orion cluster join ${/\S+(?=\s*$)/.exec(invitation)?.[0]}`);
}

/** The file of each entry that `node` has set aside, as a restore under another name brings it back. */
async function setAside(leader: Machine, volume: string, on: Machine): Promise<readonly string[]> {
  const entries = await eventually(`${on.box.name} has set ${volume} aside`, async () => {
    const history = await read<VolumeHistory>(leader, `volume history ${volume}`);
    const found = history.entries.filter(
      (one) => one.kind === 'kept' && one.reason === 'failover' && one.node === on.box.name,
    );
    return found.length > 0 && found;
  });
  const texts: string[] = [];
  for (const { id } of entries) {
    const name = `as-${id.slice(-8)}`;
    await type(leader, `orion volume restore ${volume} --at ${id} --as ${name}`);
    texts.push(await type(on, `cat ${volumes}/${name}/data/notes`));
    await type(leader, `orion delete volume ${name} --yes`);
  }
  return texts;
}

journey(
  'takeovers',
  (step) => {
    let hosts: Hosts;
    let first: Machine;
    let second: Machine;
    let third: Machine;
    let worker: Machine;

    beforeAll(async () => {
      hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3', 'worker']);
      [first, second, third, worker] = hosts.boxes.map((box) => new Machine(box)) as [
        Machine,
        Machine,
        Machine,
        Machine,
      ];
      for (const name of ['notes', 'later'] as const) first.put(`/home/ann/${name}.json`, manifestOf(name));
      await type(first, 'orion cluster init');
      await eventually('the app runs', () => type(first, 'orion apply -f notes.json --wait'));
      await admit(first, second);
      await eventually('the address is set', () => type(first, `orion address set ${sharedAddress}`));
      await write(first, 'notes', 'a');
      await untilCopied(first, 'pi-2');
      await admit(first, worker, '--agent');
    });
    afterAll(() => hosts.close());

    let heal = (): void => {};

    step('both sides write while one is only cut off', async () => {
      heal = hosts.split(['pi-2']);
      const output = await eventually('pi-2 takes over', () =>
        type(second, 'orion cluster takeover --yes 2>&1'),
      );
      expect(
        output.replace(/(?<=at most ).*(?= old)/, 'AGE').replace(/(?<=cluster after ).*(?= are)/, 'TIME'),
      ).toMatchInlineSnapshot(`
        "notes will continue from data that is at most AGE old. Later writes are lost.

        Changes of the cluster after TIME are lost.
        pi-1: no response. Make sure that it is off: a machine that is only cut off KEEPS WRITING, and those writes are never merged.

        pi-2 is now the only voter.
        1 volume failed over to pi-2.
        To bring back or replace pi-1, run the line of \`orion cluster invite\` there.
        "
      `);
      expect(await write(second, 'notes', 'b')).toBe('ab');

      // Two moves take the epoch of the old side beyond that of the new one.
      await eventually('it moves', () => type(first, 'orion volume move notes worker'));
      await eventually('it moves back', () => type(first, 'orion volume move notes pi-1'));
      expect(await write(first, 'notes', 'x')).toBe('ax');
      await type(
        first,
        'orion node cordon pi-1 && orion apply -f later.json --wait && orion node uncordon pi-1',
      );
      expect(await write(first, 'later', 'y')).toBe('y');
      await untilCopied(first, 'pi-1', 'later');
    });

    step('the old side gives way when the network returns, and its data is set aside', async () => {
      heal();
      await until('pi-1 has no volumes', () => directoriesOn(first).length === 0);
      expect(await setAside(second, 'notes', first)).toContain('ax');
      for (const machine of [worker, first]) expect(await setAside(second, 'later', machine)).toEqual(['y']);
      for (const machine of [first, second, worker]) expect(await write(machine, 'notes', '')).toBe('ab');
      expect([first, second, worker].map(({ box }) => hasAddress(box))).toEqual([false, true, false]);
    });

    step('both sides say what has happened, also after a reboot', async () => {
      await untilFires(second, 'peer-gave-way');
      expect(await type(second, 'orion cluster status')).toContain('pi-1 is back, and has given way');
      await second.crash();
      await first.crash();
      await first.boot();
      const said = /has given way, because pi-2 \S+ took over the cluster at .*orion cluster join/s;
      await eventually('doctor says it', async () => said.test((await first.type('orion doctor')).stdout));
      for (const words of ['get services', 'cluster status']) {
        const { stdout, stderr } = await first.type(`orion ${words}`);
        expect(stdout + stderr).toMatch(said);
      }
      await second.boot();
      await worker.crash();
    });

    step('it rejoins with one command, and takes copies again', async () => {
      await eventually('pi-2 leads', () => type(second, 'orion node remove worker --force --yes'));
      await admit(second, first);
      expect(await write(second, 'notes', 'c')).toBe('abc');
      await untilCopied(second, 'pi-1');
      const { peers } = await read<ClusterView>(second, 'cluster status');
      expect(peers.map(({ id }) => id)).toEqual(['pi-1', 'pi-2']);
      expect(await setAside(second, 'notes', first)).toContain('ax');
    });

    step('the only voter learns of a takeover at its boot, before its app starts', async () => {
      const starts = await type(second, `cat ${volumes}/notes/data/notes.starts`);
      await second.crash();
      await eventually('pi-1 takes over', () => type(first, 'orion cluster takeover --yes'));
      expect(await write(first, 'notes', 'd')).toBe('abcd');
      await second.boot();
      await until('pi-2 has no volumes', () => directoriesOn(second).length === 0);
      await admit(first, second);
      await untilCopied(first, 'pi-2');
      const { entries } = await read<VolumeHistory>(first, 'volume history notes');
      const kept = entries.find((one) => one.kind === 'kept' && one.node === 'pi-2');
      await type(first, `orion volume restore notes --at ${kept?.id} --as unstarted`);
      expect(await type(second, `cat ${volumes}/unstarted/data/notes.starts`)).toBe(starts);
      await type(first, 'orion delete volume unstarted --yes');
    });

    step('two rivals wait for the user, who chooses with one command', async () => {
      await admit(first, third);
      await eventually(
        'three peers vote',
        async () => (await read<ClusterView>(first, 'cluster status')).quorum.voters === 3,
      );
      await third.crash();
      heal = hosts.split(['pi-2']);
      for (const machine of [first, second])
        await eventually('it takes over', () => type(machine, 'orion cluster takeover --yes'));
      expect([await write(first, 'notes', 'e'), await write(second, 'notes', 'z')]).toEqual([
        'abcde',
        'abcdz',
      ]);
      heal();
      for (const machine of [first, second]) await untilFires(machine, 'takeover-rival');
      await type(first, 'systemctl restart orion-agent.service');
      expect([await write(first, 'notes', 'f'), await write(second, 'notes', 'z')]).toEqual([
        'abcdef',
        'abcdzz',
      ]);

      await type(first, 'orion cluster prevail --yes');
      await until('pi-2 has no volumes', () => directoriesOn(second).length === 0);
      expect(await setAside(first, 'notes', second)).toContain('abcdzz');
      expect(await write(second, 'notes', '')).toBe('abcdef');
      await untilFires(first, 'peer-gave-way');
    });

    step('a former peer that the user has removed cannot prevail', async () => {
      await type(first, 'orion cluster remove pi-3 --yes');
      expect((await read<ClusterView>(first, 'cluster status')).formerPeers).toEqual(['pi-2']);
      heal = hosts.split(['pi-3']);
      await third.boot();
      await eventually('pi-3 takes over', () => type(third, 'orion cluster takeover --yes'));
      heal();
      await untilFires(third, 'takeover-rival');
      await type(third, 'orion cluster prevail --yes');
      await untilFires(first, 'takeover-rival');
      await type(first, 'systemctl restart orion-agent.service');
      expect(await write(first, 'notes', 'g')).toBe('abcdefg');
    });
  },
  { skip: !canHost },
);
