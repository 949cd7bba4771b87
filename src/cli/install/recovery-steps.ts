// What the operator does once a restored or recovered cluster runs on one machine.

import type { Context } from '../context.ts';
import { clientOfPeer } from './cluster-facts.ts';
import type { InstalledMachine } from './machine.ts';
import { printInstallLine } from './next-steps.ts';
import type { Watched } from './runner.ts';
import { type Site, untilAvailable } from './set-up.ts';

interface Situation {
  readonly invitation: string;
  /** Nodes that have yet to return. */
  readonly missing: readonly string[];
  readonly hasVolumes: boolean;
}

export async function printRecoverySteps(
  context: Context,
  site: Site<Watched>,
  machine: InstalledMachine,
): Promise<void> {
  const print = (text: string): unknown => context.stdout.write(`${text}\n\n`);
  const { invitation, missing, hasVolumes } = await situationOf(site, machine);
  print(
    'On the next machine, within 15 minutes. One that has survived, also with only an agent, keeps its data:',
  );
  print(`  orion cluster join ${invitation}`);
  await printInstallLine(context, site, machine, invitation);
  if (missing.length > 0)
    print(
      `Missing: ${missing.join(', ')}. Join each under its old name (--id), or give it up with \`orion node remove NAME --force\`.`,
    );
  if (hasVolumes) print('Then restore lost volumes from their backups:\n\n  orion volume recover');
}

/** Waits until the cluster has given up the lost machines, because only then can they join again. */
function situationOf(site: Site<Watched>, machine: InstalledMachine): Promise<Situation> {
  const client = clientOfPeer({ ...machine, peers: machine.peers.slice(0, 1) }, site.directory, machine.name);
  const ask = async (): Promise<Situation> => {
    const [{ cluster, nodes: connected }, { machines }, nodes, volumes] = await Promise.all([
      client.stats(),
      client.security(),
      client.listAll('nodes'),
      client.listAll('volumes'),
    ]);
    const absent = nodes.items.filter(({ metadata }) => connected[metadata.name] === undefined);
    const awaited =
      absent.find(({ status }) => status.state !== 'down')?.metadata ??
      machines.find(({ role, name }) => role === 'peer' && !cluster.peers.some(({ id }) => id === name));
    if (awaited !== undefined) throw new Error(`it still waits for ${awaited.name}`);
    const missing = absent.map(({ metadata }) => metadata.name).filter((name) => name !== machine.name);
    const { token } = await client.invite({ role: 'peer' });
    return { invitation: token, missing, hasVolumes: volumes.items.length > 0 };
  };
  return untilAvailable(site, ask, 'the cluster is not ready for other machines');
}
