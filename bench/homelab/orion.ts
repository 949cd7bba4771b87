// Makes machines a secure cluster, whose peers and agents start at each boot, with the variables of their systemd units.

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { agentArguments, peerArguments, readMachine } from '../../src/cli/install/machine.ts';
import { agentUnit, peerUnit } from '../../src/cli/install/units.ts';
import { present } from '../../src/lib/assert.ts';
import type { Node } from '../../src/model/objects.ts';
import { projectRoot } from '../../test/e2e/program.ts';
import { until } from '../../test/e2e/until.ts';
import type { Build } from '../../test/released/build.ts';
import { variablesOfUnit } from '../idle.ts';
import { diskPath, type Machine } from './machine.ts';

const dataDirectory = join(diskPath, 'orion');

/** PSS divides shared pages among their users, so each machine has its own copy of Node. */
const nodeOf = ({ directory }: Machine): string => join(directory, 'node');

export const orionOn = (machine: Machine, { mainFile }: Build, words: string): readonly string[] => [
  nodeOf(machine),
  mainFile,
  ...words.split(' '),
];

export async function installOrion(machines: readonly Machine[], build: Build): Promise<void> {
  const first = present(machines[0], 'there are machines');
  const invite = async (): Promise<string> =>
    `cluster join ${(await first.run(...orionOn(first, build, 'cluster invite'))).trim()}`;
  for (const machine of machines) {
    copyFileSync(process.execPath, nodeOf(machine));
    const command = machine === first ? 'cluster init' : await invite();
    const flags = `--foreground --id ${machine.name} --address ${machine.address} --data-dir ${dataDirectory}`;
    machine.start('setup', orionOn(machine, build, `${command} ${flags}`));
    await until(`${machine.name} is set up`, () => machine.logOf('setup').includes('Ctrl-C'), 90_000);
    addDaemons(machine, build);
  }
  await Promise.all(machines.map((machine) => machine.pullPlug()));
  await Promise.all(machines.map((machine) => machine.boot()));
  await untilReady(machines, build, []);
}

/** The apps run on. `extras`: variables and options for Node, such as `--cpu-prof`. */
export async function restartOrion(
  machines: readonly Machine[],
  build: Build,
  extras: readonly string[],
): Promise<void> {
  const earlierLogs = machines.map((machine) => machine.logOf('peer'));
  for (const machine of machines) addDaemons(machine, build, extras);
  await Promise.all(machines.flatMap((machine) => ['agent', 'peer'].map((name) => machine.restart(name))));
  await untilReady(machines, build, earlierLogs);
}

async function untilReady(
  machines: readonly Machine[],
  build: Build,
  earlierLogs: readonly string[],
): Promise<void> {
  const first = present(machines[0], 'there are machines');
  await until('the agents have connected', () => {
    const logs = machines.map((peer, at) => peer.logOf('peer').slice(earlierLogs[at]?.length)).join('\n');
    return machines.every(({ name }) => new RegExp(`"node":"${name}".*agent connected`).test(logs));
  });
  await until('all nodes can run containers', async () => {
    const { items } = JSON.parse(await first.run(...orionOn(first, build, 'get nodes -o json'))) as {
      items: Node[];
    };
    return items.every(({ status }) => status.state === 'ready' && status.runtimes.includes('container'));
  });
}

function addDaemons(machine: Machine, { mainFile }: Build, extras: readonly string[] = []): void {
  const installed = present(readMachine(join(machine.disk, 'orion')), 'the machine is set up');
  const add = (name: string, unit: string, args: readonly string[]): void => {
    const variables = Object.entries(variablesOfUnit(join(projectRoot, 'examples/systemd', unit)));
    machine.daemons.set(name, [
      ...variables.map((pair) => pair.join('=')),
      ...extras.filter((word) => !word.startsWith('-')),
      nodeOf(machine),
      ...extras.filter((word) => word.startsWith('-')),
      mainFile,
      ...args,
    ]);
  };
  add('peer', peerUnit, peerArguments(installed, dataDirectory));
  add('agent', agentUnit, agentArguments(installed, dataDirectory));
}
