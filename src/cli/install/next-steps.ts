// What `orion cluster init` and `join` print once this machine runs. Nothing here fails the command.

import type { OrionClient } from '../../client/index.ts';
import { isOrionError, messageOf } from '../../lib/errors.ts';
import { until } from '../../lib/until.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { caIn } from '../connection/credentials.ts';
import { openClient } from '../connection/open-client.ts';
import type { Context } from '../context.ts';
import { prepareInstaller } from './install-line.ts';
import type { InstalledMachine } from './machine.ts';
import type { Watched } from './runner.ts';
import { casOf, isAccepted, type Site } from './set-up.ts';
import { thisSystem } from './system.ts';
import { callerOf, tokensOf } from './user.ts';

/** How long the third machine waits for its vote. It first copies the state and the archives. */
const voteMs = 120_000;

/** `hasAddress`: the cluster has a shared address, or keeps that of a machine. */
function tolerant(hasAddress: boolean): string {
  const next = hasAddress
    ? '`orion ui` opens the dashboard'
    : '`orion address set ADDRESS` gives it one address that follows a healthy machine';
  return `\nThree peers vote: the cluster can now lose a machine.\n${next}.\n`;
}

export const joinStep = (invitation: string): string =>
  `\nTo add a machine, run this on it within 15 minutes:\n  orion cluster join ${invitation}\n`;

/** Follows the plain join line with the install line, if the cluster has a release or this program is one. */
export async function printInstallLine(
  context: Context,
  site: Site<Watched>,
  machine: InstalledMachine,
  invitation: string,
): Promise<void> {
  try {
    const { command } = await prepareInstaller(
      await clientOfCaller(context, site, machine),
      context.programs.mainFile,
    );
    context.stdout.write(`Or, if it has no orion yet:\n  ${command} ${invitation}\n`);
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return;
    const hint = '`orion cluster invite --install` tries again';
    context.stderr.write(`warning: no install line for the next machine: ${messageOf(error)}; ${hint}\n`);
  }
}

/** A join token does not show whether it is for a witness, so this asks the peer. */
export async function printWitness(context: Context, site: Site, machine: InstalledMachine): Promise<void> {
  const view = await clientOfCaller(context, site, machine)
    .then((client) => client.cluster())
    .catch(() => undefined);
  if (view?.peers.some(({ id, witness }) => id === machine.name && witness) === true)
    context.stderr.write(`${machine.name} joined as a witness: it only votes, and gets no apps or copies\n`);
}

/** On the third machine, waits until the cluster survives the loss of one. */
export async function printFaultTolerance(
  context: Context,
  site: Site,
  machine: InstalledMachine,
): Promise<void> {
  if (machine.peers.length !== 3) return;
  const client = await clientOfCaller(context, site, machine).catch(() => undefined);
  if (client === undefined) return;
  context.stderr.write('waiting until three peers vote\n');
  const allVote = (): Promise<boolean> => client.cluster().then(hasThreeVoters, () => false);
  const outcome = await until<string | boolean>(() => site.runner.failure() ?? allVote(), {
    timeoutMs: voteMs,
    everyMs: 250,
  });
  if (outcome === true) {
    const addresses = await client.listAll('addresses').catch(() => undefined);
    return void context.stdout.write(
      tolerant(addresses?.items.some(({ spec }) => spec.off !== true) === true),
    );
  }
  context.stderr.write(
    'the cluster cannot lose a machine yet: `orion cluster status` shows which peers vote\n',
  );
}

/** Only a connected peer has a level. */
const hasThreeVoters = ({ leader, peers }: ClusterView): boolean =>
  leader !== null && peers.filter(({ voter, level }) => voter && level !== null).length >= 3;

/** With the token that the command has given its caller. */
export async function clientOfCaller(
  { env }: Context,
  site: Site<Watched>,
  machine: InstalledMachine,
): Promise<OrionClient> {
  for (const token of tokensOf(callerOf(env, thisSystem), casOf(site.directory), machine.peers)) {
    if (await isAccepted(site, machine, token))
      return openClient(machine.peers.slice(0, 1), { token, ca: caIn(token) });
  }
  throw new Error('you are not logged in');
}
