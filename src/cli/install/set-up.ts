// Sets up this machine as the first member of a new cluster, or as a member of a running one.
//
// S1. A failure before the cluster knows the machine leaves nothing behind, except the keys of a join that it may
//     have accepted. After that, the files stay, and repeating the command resumes.
// S2. The first machine is complete only once its recovery key has been printed (`finishMachine`).

import { X509Certificate } from 'node:crypto';
import { formatAddress } from '../../lib/address.ts';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { randomHex } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import { sleep } from '../../lib/until.ts';
import { foundCluster } from '../../platform/pki/bootstrap.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { joinCluster, type JoiningMachine } from '../../platform/pki/joining.ts';
import { tokenOfMachine } from '../../platform/pki/machine-token.ts';
import { ownAddresses } from '../../platform/pki/own-addresses.ts';
import { newRecoveryKey } from '../../platform/pki/recovery-key.ts';
import { fingerprintOf } from '../../platform/pki/trust.ts';
import { caIn } from '../connection/credentials.ts';
import { openClient } from '../connection/open-client.ts';
import {
  agentDirectory,
  beginMachine,
  type InstalledMachine,
  clearMachine,
  finishMachine,
  isUnfinished,
  joiningKeysFile,
  peerDirectory,
  type Place,
  urlOf,
  writeMachine,
} from './machine.ts';
import { assertReady } from './neighbours.ts';
import { agentProcess } from './processes.ts';
import type { Runner, Watched } from './runner.ts';

/** How long a new peer may take to become ready, even on a small, busy machine. */
const responseMs = 120_000;
const pollMs = 250;

/** An earlier date means that the clock has not been set since boot. */
const earliest = '2025-01-01';

export interface Site<Daemons extends Watched = Runner> {
  /** The machine's data directory. */
  readonly directory: string;
  readonly runner: Daemons;
}

export interface BootstrappedMachine {
  readonly machine: InstalledMachine;
  readonly recoveryKey: string;
  /** For the next machine. */
  readonly invitation: string;
}

export async function bootstrapMachine(
  site: Site,
  options: {
    readonly cluster: string;
    readonly name: string;
    readonly place: Place;
    /** Default: in a separate process. */
    readonly issue?: Issue;
  },
): Promise<BootstrappedMachine> {
  const { directory, runner } = site;
  const { cluster, name, place } = options;
  const machine: InstalledMachine = { role: 'founder', name, cluster, peers: [urlOf(place.api)] };
  await begin(site);
  try {
    const keys = await createKeys(directory, options);
    writeMachine(machine, place, directory);
    await runner.start(machine);
    return { machine, ...keys };
  } catch (error) {
    await discard(site);
    throw error;
  }
}

/** Creates the CA of a new secure cluster, and the credentials of its first machine. */
export async function createKeys(
  directory: string,
  { name, place, issue }: { readonly name: string; readonly place: Place; readonly issue?: Issue },
): Promise<Omit<BootstrappedMachine, 'machine'>> {
  const recovery = newRecoveryKey();
  const { token } = await foundCluster({
    peer: { name, directory: peerDirectory(directory) },
    agent: { name, directory: agentDirectory(directory) },
    addresses: ownAddresses(),
    api: formatAddress(place.api),
    recoveryKey: recovery.publicKey,
    nowMs: Date.now(),
    inviteSeconds: limits.inviteSeconds,
    ...(issue !== undefined && { issue }),
  });
  return { recoveryKey: recovery.text, invitation: token };
}

/** Stops and removes an installation that is not {@link finishMachine finished}. */
export async function discard({ directory, runner }: Site): Promise<void> {
  await runner.remove();
  clearMachine(directory);
}

export async function begin(site: Site): Promise<void> {
  if (Date.now() < Date.parse(earliest)) {
    const day = new Date().toISOString().slice(0, 10);
    const hint = 'set it first, for example with `timedatectl set-ntp true`, and repeat the command';
    throw new OrionError('CONFIG_INVALID', `the clock of this machine shows ${day}: ${hint}`);
  }
  await removeUnfinished(site);
  beginMachine(site.directory);
}

/** Removes the leftovers of a killed command, which may still hold this machine's ports. */
export async function removeUnfinished(site: Site): Promise<void> {
  if (isUnfinished(site.directory)) await discard(site);
}

export interface JoinedMachine {
  readonly machine: InstalledMachine;
  /** For the next machine; undefined after an agent has joined. */
  readonly invitation: string | undefined;
}

/** `place`: the addresses of its peer; undefined for an agent alone. */
export async function joinMachine(
  site: Site,
  {
    token,
    name,
    place,
    say,
  }: {
    readonly token: string;
    readonly name: string;
    readonly place: Place | undefined;
    readonly say: (text: string) => void;
  },
): Promise<JoinedMachine> {
  const { directory, runner } = site;
  const agent: JoiningMachine = { role: 'agent', name, directory: agentDirectory(directory), addresses: [] };
  const peer: JoiningMachine | undefined = place && {
    role: 'peer',
    name,
    directory: peerDirectory(directory),
    addresses: [...ownAddresses()],
    joins: { api: urlOf(place.api), raft: formatAddress(place.raft) },
  };
  await begin(site);
  let joined: JoinedMachine;
  try {
    const { cluster, peers, next } = await joinCluster(token, peer === undefined ? [agent] : [peer, agent], {
      keysFile: joiningKeysFile(directory),
      say,
    });
    const urls = peers.filter(({ id }) => id !== name).map(({ api }) => api);
    const machine: InstalledMachine = {
      role: place === undefined ? 'agent' : 'member',
      name,
      cluster,
      peers: place === undefined ? urls : [urlOf(place.api), ...urls],
    };
    writeMachine(machine, place, directory);
    finishMachine(directory); // S1
    joined = { machine, invitation: next };
  } catch (error) {
    clearMachine(directory);
    throw error;
  }
  await runner.start(joined.machine);
  return joined;
}

/** SHA-256 of the certificates by which tokens and invitations may name the cluster of the machine in `directory`. */
export function casOf(directory: string): readonly string[] {
  const { authorities = [], certificates = [] } = new CredentialFile(agentDirectory(directory)).current ?? {};
  return [...authorities, ...certificates.slice(1)].map((one) => fingerprintOf(new X509Certificate(one)));
}

/** Whether the peer of this machine accepts `token` as an admin's. Throws what {@link untilAvailable} throws. */
export async function isAccepted(
  site: Site<Watched>,
  machine: InstalledMachine,
  token: string,
): Promise<boolean> {
  await untilReady(site, machine);
  return openClient(machine.peers.slice(0, 1), { token, ca: caIn(token) })
    .whoami()
    .then(
      ({ role }) => role === 'admin',
      () => false,
    );
}

/** An access token for `user` from the peer of this machine. Throws what {@link untilAvailable} throws. */
export function firstToken(site: Site<Watched>, machine: InstalledMachine, user: string): Promise<string> {
  const full = `${user}-${machine.name}`.slice(0, 58);
  let name = full.replace(/-$/, '');
  return untilAvailable(site, async () => {
    try {
      return await tokenOfMachine({
        directory: peerDirectory(site.directory),
        api: machine.peers[0] ?? '',
        name,
      });
    } catch (error) {
      // The name belongs to an earlier machine, or a response was lost.
      if (isOrionError(error, 'CONFLICT')) name = `${full}-${randomHex(2)}`;
      throw error;
    }
  });
}

/** Resolves once the peer of an existing installation is ready. Throws what {@link untilAvailable} throws. */
export const untilReady = (site: Site<Watched>, machine: InstalledMachine): Promise<void> =>
  untilAvailable(site, () => assertReady(machine, site.directory));

/** Resolves once a restarted agent holds its directory. Throws what {@link untilAvailable} throws. */
export const untilAgentRuns = (runner: Runner, dataDir: string): Promise<void> =>
  untilAvailable(
    { runner },
    async () => {
      if (agentProcess(dataDir) === undefined) throw new Error(`no process holds ${dataDir}`);
    },
    'the agent of this machine does not start',
  );

/**
 * Retries `ask` until it succeeds. Throws INTERNAL if a daemon exits during startup, and UNREACHABLE on
 * timeout.
 */
export async function untilAvailable<T>(
  { runner }: Pick<Site<Watched>, 'runner'>,
  ask: () => Promise<T>,
  problem = 'the peer of this machine has not joined its cluster yet',
): Promise<T> {
  const deadlineMs = performance.now() + responseMs;
  for (;;) {
    const failure = runner.failure();
    if (failure !== undefined) throw new OrionError('INTERNAL', failure);
    try {
      return await ask();
    } catch (error) {
      if (performance.now() > deadlineMs) {
        const message = `${problem}: ${messageOf(error)}; ${runner.logs}`;
        throw new OrionError('UNREACHABLE', message, { cause: error });
      }
    }
    await sleep(pollMs);
  }
}
