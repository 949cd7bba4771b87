// `orion cluster lock`: gives an insecure cluster a CA, a secret and credentials for each machine, without
// downtime.
// L1. The peer that gets the request initialises security. It fetches each member's public keys, so the
//     initial entry has the secret sealed for all reachable members, and losing one peer afterwards loses
//     nothing.
// L2. Members that were down get theirs later: from the leader, or from any other peer while the leader has
//     no keys.
// L3. Agents follow once all connected peers have credentials, because an agent with credentials uses only
//     TLS.
// L4. Plain text is disabled on request (`--finish`), and never while a majority of the voters depends on it.
// L5. A small board needs seconds for L1. The caller soon gets a response that the cluster is still open, and
//     retries with the same key.

import { createPublicKey } from 'node:crypto';
import { OrionError, messageOf } from '../../lib/errors.ts';
import { randomHex } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { ownOrigin } from '../../model/own-origin.ts';
import { type JoinedMachine, type MachineRole, recipientOf } from '../../model/security/security.ts';
import { nodeHttp } from '../../platform/net/node-http.ts';
import { certify, recordOf, type Signer, signerOf } from '../../platform/pki/certify.ts';
import { newSecret, sealCaKey, sealSecret, sealSecrets } from '../../platform/pki/cluster-secret.ts';
import { trustOf } from '../../platform/pki/credentials.ts';
import { newDomain } from '../../platform/pki/identity.ts';
import { type Issue, newCa } from '../../platform/pki/issuing.ts';
import { provedKey, secretOfOffer } from '../../platform/pki/proved-machine.ts';
import { keyHashOf } from '../../platform/pki/public-key.ts';
import {
  type LockBody,
  type NewMachine,
  newMachineSchema,
  type RenewResponse,
} from '../../protocol/api/machines.ts';
import { problemError } from '../../protocol/api/problem.ts';
import type { ControlPlane, PeerView } from '../peer/control-plane.ts';
import type { ClusterSecurity } from './cluster-security.ts';
import type { Enrolment } from './enrolment.ts';
import { peerAddressesOf } from './peer-addresses.ts';
import { isHere, plainMachines, speaksPlain } from './plain-machines.ts';
import { proposeSecurity } from './proposal.ts';

export interface LockingOptions {
  /** Id of this peer. */
  readonly peer: string;
  readonly controlPlane: Pick<ControlPlane, 'view' | 'propose' | 'cluster' | 'readBarrier'>;
  readonly security: ClusterSecurity;
  readonly enrolment: Pick<Enrolment, 'offer'>;
  readonly wallMs: () => number;
  readonly log: Log;
  /** Default: in a separate process. */
  readonly issue?: Issue | undefined;
}

/** What an agent gets. */
export type AgentCredentials = Required<Omit<RenewResponse, 'proxyCertificate'>>;

const pollMs = 2_000;
/** The caller gets a response within this time. */
const responseMs = 1_000;

export class Locking {
  readonly #options: LockingOptions;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  /** L5: kept until its outcome has been returned. */
  #setup:
    | { readonly recoveryKey: string; readonly outcome: Promise<{ readonly error: unknown } | undefined> }
    | undefined;
  /** The last problem, so that it is logged once. */
  #problem = '';

  constructor(options: LockingOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = setTimeout(() => {
      void this.#admitPeers().finally(() => {
        if (!this.#isStopped) this.start();
      });
    }, pollMs);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Starts locking or, with `finish`, disables plain text. Throws CONFLICT, and the errors of a write. */
  async lock({ recoveryKey, finish, force }: LockBody, origin: Origin): Promise<void> {
    await this.#options.controlPlane.readBarrier();
    if (finish) return this.#finish(force, origin);
    if (recoveryKey === undefined) {
      throw new OrionError('INVALID', 'recoveryKey: the public half of a recovery key, or "finish": true.');
    }
    const { cluster } = this.#options.controlPlane.view.security;
    if (cluster?.recoveryKey === recoveryKey) return; // L5
    if (cluster === undefined) return this.#begin(recoveryKey, origin);
    throw new OrionError(
      'CONFLICT',
      cluster.mode === 'locked'
        ? 'This cluster is already secure.'
        : 'This cluster is being locked already: `orion cluster status` shows which machines still use plain text, and `orion cluster lock --finish` disables it.',
    );
  }

  /** Public keys of this peer. Throws CONFLICT when it has credentials. */
  offer(nonce: string): NewMachine {
    return this.#options.enrolment.offer(nonce);
  }

  /** Agents get credentials only once all connected peers have theirs (L3). */
  get mayEnrolAgents(): boolean {
    const { controlPlane, security } = this.#options;
    if (security.mode !== 'converting' || security.signer === undefined) return false;
    return !controlPlane
      .cluster()
      .peers.some((peer) => isHere(peer, this.#options.peer) && this.isWaiting('peer', peer.id));
  }

  /** It has no credentials, or does not use them yet. */
  isWaiting(role: MachineRole, name: string): boolean {
    return speaksPlain(this.#options.controlPlane.view, role, name);
  }

  /** Credentials for the agent of `node`, which sent `machine` over its session. */
  async enrolAgent(node: string, nonce: string, machine: NewMachine): Promise<AgentCredentials> {
    const { controlPlane, security, wallMs, issue } = this.#options;
    const { signer } = security;
    const { cluster } = controlPlane.view.security;
    if (signer === undefined || cluster === undefined) {
      throw new OrionError('BUSY', 'This peer does not have the keys of the cluster.');
    }
    const key = keyHashOf(provedKey(secretOfOffer(nonce), machine));
    const identity = { role: 'agent', name: node } as const;
    const subject = { identity, publicKey: machine.publicKey, addresses: [] };
    const { certificate, issued } = await certify(signer, subject, { nowMs: wallMs(), issue });
    const admitted = { ...identity, key, box: machine.box, ...issued, isWaiting: true } as const;
    await this.#propose({ kind: 'machine.admit', machine: admitted, sealed: {} });
    return { certificate, ...trustOf(cluster) };
  }

  /** Starts or rejoins the setup, and returns early if it is slow, so that the caller retries (L5). */
  async #begin(recoveryKey: string, origin: Origin): Promise<void> {
    const { view } = this.#options.controlPlane;
    if (this.#setup?.recoveryKey !== recoveryKey) {
      const outcome = this.#setUp(recoveryKey, origin).then(
        () => undefined,
        (error: unknown) => (view.security.cluster?.recoveryKey === recoveryKey ? undefined : { error }),
      );
      this.#setup = { recoveryKey, outcome };
    }
    const { outcome } = this.#setup;
    const ended = await Promise.race([outcome.then((failure) => ({ failure })), sleep(responseMs)]);
    if (ended === undefined) return; // the caller retries soon
    this.#setup = undefined;
    if (ended.failure !== undefined) throw ended.failure.error;
  }

  /** Initialises security, with the secret sealed for all reachable members (L1). */
  async #setUp(recoveryKey: string, origin: Origin): Promise<void> {
    const { controlPlane, peer, wallMs, issue } = this.#options;
    const asked = controlPlane.cluster().peers.map(async (one) => {
      if (one.id === peer) return this.offer(randomHex(16));
      return this.#ask(one).catch((error: unknown) => this.#logProblem(one, error));
    });
    const offers = (await Promise.all(asked)).filter((one) => one !== undefined);
    const domain = newDomain();
    const signer = signerOf(
      domain,
      await newCa({ domain, addresses: peerAddressesOf(controlPlane) }, wallMs(), issue),
    );
    const secret = newSecret(1);
    const boxes = [
      ['recovery', recoveryKey] as const,
      ...offers.map(({ name, box }) => [recipientOf(name), box] as const),
    ];
    await this.#propose(
      {
        kind: 'security.found',
        mode: 'converting',
        domain,
        authority: recordOf(signer),
        authorityKey: sealCaKey(secret, signer, domain),
        secret: Object.fromEntries(boxes.map(([to, box]) => [to, sealSecret(secret, domain, box)])),
        recoveryKey,
        machines: offers.map((offer) => memberOf(offer, signer)),
      },
      origin,
    );
  }

  /** Disables plain text, unless a majority of the voters depends on it (L4). */
  async #finish(force: boolean, origin: Origin): Promise<void> {
    const { controlPlane } = this.#options;
    const { cluster } = controlPlane.view.security;
    if (cluster === undefined) {
      throw new OrionError('CONFLICT', 'This cluster is insecure: begin with `orion cluster lock`.');
    }
    if (cluster.mode === 'locked') return;
    const plain = plainMachines(controlPlane);
    const names = plain.map(({ role, name, reason }) => `${role} ${name} ${reason}`).join('; ');
    const voters = controlPlane.cluster().peers.filter(({ voter }) => voter);
    const ready = voters.filter(({ id }) => !this.isWaiting('peer', id));
    if (ready.length * 2 <= voters.length) {
      const message = `Only ${ready.length} of ${voters.length} voters have certificates, and the cluster would stop: ${names}.`;
      throw new OrionError('CONFLICT', message);
    }
    if (plain.length > 0 && !force) {
      const hint = 'Wait for them, or cut them off with `orion cluster lock --finish --yes`';
      const message = `These machines still speak plain text: ${names}. ${hint}: each of them has to join again then.`;
      throw new OrionError('CONFLICT', message);
    }
    await this.#propose({ kind: 'security.lock' }, origin);
  }

  /** Gives credentials to the members that were down when locking began (L2). */
  async #admitPeers(): Promise<void> {
    const { controlPlane, security, peer } = this.#options;
    const { signer, secrets } = security;
    if (security.mode !== 'converting' || signer === undefined) return;
    const { leader, peers } = controlPlane.cluster();
    if (leader === null || (leader !== peer && !this.isWaiting('peer', leader))) return;
    for (const one of peers) {
      if (one.id === peer || !isHere(one, peer) || !this.isWaiting('peer', one.id)) continue;
      try {
        const offer = await this.#ask(one);
        const machine = memberOf(offer, signer);
        if (controlPlane.view.security.credential('peer', one.id)?.key === machine.key) continue; // it will use it
        const sealed = sealSecrets(secrets, signer.domain, offer.box);
        await this.#propose({ kind: 'machine.admit', machine, sealed });
      } catch (error) {
        this.#logProblem(one, error);
      }
    }
  }

  /** Fetches the public keys of another member from its known address. */
  async #ask({ id, api }: PeerView): Promise<NewMachine> {
    const nonce = randomHex(16);
    const { status, body } = await nodeHttp.text(
      { target: new URL(api).origin },
      {
        method: 'POST',
        path: '/api/security/offer',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ nonce }),
        signal: AbortSignal.timeout(limits.requestMs),
      },
    );
    if (status !== 200) throw problemError(status, body);
    const machine = newMachineSchema.parse(JSON.parse(body));
    provedKey(secretOfOffer(nonce), machine);
    if (machine.role === 'peer' && machine.name === id) return machine;
    throw new OrionError('CONFLICT', `${api} is not the peer "${id}", but "${machine.name}".`);
  }

  #logProblem({ id, api }: PeerView, error: unknown): undefined {
    const problem = `${id} ${messageOf(error)}`;
    if (problem === this.#problem) return undefined;
    this.#problem = problem;
    this.#options.log(
      { peer: id, api, error: messageOf(error) },
      'a peer did not provide keys for its certificate',
    );
    return undefined;
  }

  #propose(body: CommandBody, origin = ownOrigin(this.#options.peer, '/api/security/lock')): Promise<void> {
    return proposeSecurity(this.#options.controlPlane, body, origin);
  }
}

/** The peer signs its own certificate, and then records its expiry in the cluster. */
const memberOf = ({ name, publicKey, box }: NewMachine, { fingerprint, expires }: Signer): JoinedMachine => ({
  role: 'peer',
  name,
  key: keyHashOf(createPublicKey(publicKey)),
  box,
  authority: fingerprint,
  expires,
  isWaiting: true,
});
