// Machine enrolment in a secure cluster: invitations, joining, renewal and CA rotation. Any peer with the
// cluster secret can do all of it.
// M1. A machine proves possession of the key that is certified. The key never leaves the machine.
// M2. Machines are identified by their keys, so one whose certificate has expired or comes from a dropped CA
//     can renew it, and a removed one cannot.
// M3. Only a joining peer gets an invitation for the next machine, because it could create one itself.
// M4. The keys of service secrets are sealed again after the cluster secret is replaced. The old secret is
//     kept until then.
// M5. An agent gets its proxy's certificate with its own, because the old CA is dropped as soon as the last machine has renewed.
// M6. Only the cluster that an agent ran in tells it that it was removed, which stops its replicas. A restored or recovered
//     cluster may just not know it.

import { X509Certificate } from 'node:crypto';
import { TLSSocket } from 'node:tls';
import { addressOfUrl, formatAddress } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import { randomId } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import type { SecretUse } from '../../model/security/secret-uses.ts';
import {
  type CredentialRow,
  type JoinedMachine,
  keepsNoSecrets,
  type MachineRole,
  type NewInvite,
  recipientOf,
  type SealedSecret,
} from '../../model/security/security.ts';
import { certify, issuedOf, recordOf, type Signer, signerOf } from '../../platform/pki/certify.ts';
import { newSecret, sealCaKey, sealSecret, sealSecrets } from '../../platform/pki/cluster-secret.ts';
import { trustOf } from '../../platform/pki/credentials.ts';
import {
  encodeInvitation,
  type Invitation,
  inviteIdOf,
  newInvitation,
} from '../../platform/pki/invitation.ts';
import { crossCertificate, type Issue, issueProxyLeaf, newCa } from '../../platform/pki/issuing.ts';
import { signableBy } from '../../platform/pki/name-constraints.ts';
import { presentedBy } from '../../platform/pki/presented.ts';
import { provedKey } from '../../platform/pki/proved-machine.ts';
import { keyHashOf, parsePublicKey } from '../../platform/pki/public-key.ts';
import { passOnKey, sealSecretFor } from '../../platform/pki/secrets.ts';
import type {
  AgentRenewalBody,
  InviteResponse,
  JoinBody,
  JoinResponse,
  NewMachine,
  RenewResponse,
  SecurityResponse,
} from '../../protocol/api/machines.ts';
import type { SecretKey } from '../../protocol/api/secrets.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { ClusterSecurity } from './cluster-security.ts';
import { openSealed, sealedFor } from './own-secret.ts';
import { peerAddressesOf } from './peer-addresses.ts';
import { plainMachines } from './plain-machines.ts';
import { proposeSecurity } from './proposal.ts';
import { isGood } from './validity.ts';

export interface RegistrarOptions {
  readonly controlPlane: Pick<
    ControlPlane,
    'view' | 'epoch' | 'propose' | 'cluster' | 'stats' | 'peerApis' | 'readBarrier'
  >;
  readonly security: ClusterSecurity;
  /** The certificates of the CAs for local host names, as PEM. */
  readonly localCas: () => readonly string[];
  readonly wallMs: () => number;
  /** Brings this peer's own certificate up to date. Never rejects. */
  readonly renewOwn: () => Promise<void>;
  /** Default: in a separate process. */
  readonly issue?: Issue;
}

export class Registrar {
  readonly #options: RegistrarOptions;

  constructor(options: RegistrarOptions) {
    this.#options = options;
  }

  status(): SecurityResponse {
    const { controlPlane, security } = this.#options;
    const { cluster } = controlPlane.view.security;
    const current = cluster?.authorities.at(-1)?.fingerprint;
    const secretKey = this.#secretKey();
    const ca = cluster?.authorities.at(-1)?.certificate;
    const outside = peerAddressesOf(controlPlane).filter(
      (one) => ca !== undefined && signableBy(ca, [one]).length === 0,
    );
    return {
      mode: security.mode,
      authorities: (cluster?.authorities ?? []).map(({ fingerprint, expires, certificate }) => ({
        fingerprint,
        expires,
        certificate,
      })),
      machines: controlPlane.view.security.credentials().map(({ role, name, since, expires, authority }) => ({
        role,
        name,
        since,
        expires,
        renewed: authority === current,
      })),
      plain: plainMachines(controlPlane),
      ...(outside.length > 0 && { unsignedAddresses: outside }),
      ...(secretKey !== undefined && { secretKey }),
      localAuthorities: this.#options.localCas(),
    };
  }

  sealSecret(name: string, secret: Uint8Array): SealedSecret {
    this.#signer();
    const key = this.#secretKey();
    if (key === undefined) throw new OrionError('CONFLICT', keepsNoSecrets('converting'));
    return sealSecretFor(key, name, secret);
  }

  openSecret(use: SecretUse, encoding?: 'base64'): string | undefined {
    const { controlPlane, security } = this.#options;
    return openSealed(sealedFor(controlPlane.view, use), security, encoding);
  }

  /** The key to which service secrets are sealed. */
  #secretKey(): SecretKey | undefined {
    const { security } = this.#options;
    const current = security.secrets.at(-1);
    if (security.mode !== 'locked' || current === undefined) return undefined;
    return { generation: current.generation, publicKey: current.keys.box.publicKey };
  }

  async invite(role: MachineRole, origin: Origin, isWitness = false): Promise<InviteResponse> {
    const invitation = this.#newInvitation(role, this.#signer());
    const invite = { ...inviteOf(invitation), ...(isWitness && { isWitness }) };
    await this.#propose({ kind: 'invite.create', invite }, origin);
    const expiresMs = this.#options.wallMs() + limits.inviteSeconds * 1_000;
    return { token: encodeInvitation(invitation), expires: new Date(expiresMs).toISOString() };
  }

  async join({ secret, machines }: JoinBody, origin: Origin): Promise<JoinResponse> {
    const { controlPlane, security } = this.#options;
    const signer = this.#signer();
    await controlPlane.readBarrier(); // a wrong secret costs no certificate
    const invite = inviteIdOf({ secret });
    if (controlPlane.view.security.invite(invite) === undefined) {
      const message =
        'This invitation was used, has expired, or is of another cluster: make another one with `orion cluster invite`.';
      throw new OrionError('FORBIDDEN', message);
    }
    const made = await Promise.all(machines.map((machine) => this.#admit(machine, secret, signer)));
    const peer = machines.find(({ role }) => role === 'peer');
    const next = peer && this.#newInvitation('peer', signer);
    await this.#propose(
      {
        kind: 'machine.join',
        invite,
        machines: made.map(({ machine }) => machine),
        sealed: peer === undefined ? {} : sealSecrets(security.secrets, signer.domain, peer.box),
        next: next && inviteOf(next),
      },
      origin,
    );
    const { name, peers } = controlPlane.cluster();
    return {
      cluster: name,
      certificates: made.map(({ certificate }) => certificate),
      ...this.#trust(),
      peers: peers.map(({ id, api, raft }) => ({ id, api, raft })),
      ...(next !== undefined && { next: encodeInvitation(next) }),
    };
  }

  /** For the machine at the other end of `socket`. Throws FORBIDDEN or REMOVED for one that does not belong to the cluster. */
  async renew(
    socket: object,
    addresses: readonly string[],
    origin: Origin,
    agent?: AgentRenewalBody,
  ): Promise<RenewResponse> {
    const signer = this.#signer();
    const leaf = socket instanceof TLSSocket ? presentedBy(socket)?.leaf : undefined;
    const key = leaf && keyHashOf(leaf.publicKey);
    const find = (): CredentialRow | undefined =>
      this.#options.controlPlane.view.security.credentials().find((one) => one.key === key);
    if (find() === undefined) await this.#options.controlPlane.readBarrier(); // it may have joined a moment ago
    const row = find();
    const { view, epoch } = this.#options.controlPlane;
    if (leaf === undefined || row === undefined) {
      const message =
        'This machine does not belong to the cluster, or was removed: let it join again with `orion cluster join`.';
      const ranHere = agent?.ranIn?.clusterId === view.clusterId && agent.ranIn.epoch === epoch; // M6
      const isRemoved = leaf !== undefined && restrictsNodes(view) && ranHere;
      throw new OrionError(isRemoved ? 'REMOVED' : 'FORBIDDEN', message); // M2
    }
    const nowMs = this.#options.wallMs();
    const { role, name } = row;
    const own = { ...origin, actor: `${role}/${name}` }; // also while the cluster is being locked, when callers are anonymous
    const proxyCertificate =
      agent !== undefined && role === 'agent'
        ? await certifyProxy(signer, row, agent, { nowMs, issue: this.#options.issue }) // M5
        : undefined;
    const proxy = proxyCertificate !== undefined && { proxyCertificate };
    if (isGood(leaf, { signer, addresses, nowMs })) {
      if (row.isWaiting === true) {
        const issued = issuedOf(leaf, signer.fingerprint);
        await this.#propose({ kind: 'machine.renew', role, name, key: row.key, ...issued }, own);
      }
      return { ...proxy, ...this.#trust() };
    }
    const publicKey = leaf.publicKey.export({ type: 'spki', format: 'pem' }).toString();
    const subject = { identity: { role, name }, publicKey, addresses };
    const { certificate, issued } = await certify(signer, subject, { nowMs, issue: this.#options.issue });
    await this.#propose({ kind: 'machine.renew', role, name, key: row.key, ...issued }, own);
    return { certificate, ...proxy, ...this.#trust() };
  }

  /**
   * Creates a new CA and secret. `finish` drops the old ones, even if machines have not renewed their
   * certificates.
   */
  async rotate({ finish }: { readonly finish: boolean }, origin: Origin): Promise<SecurityResponse> {
    const { controlPlane, wallMs, issue, renewOwn } = this.#options;
    const signer = this.#signer();
    const { cluster } = controlPlane.view.security;
    const isInFlight = cluster !== undefined && cluster.authorities.length > 1;
    await this.#resealSecrets(origin); // an earlier rotation may have left some
    if (finish) {
      await this.#propose({ kind: 'security.forget' }, origin);
      await renewOwn(); // The caller's new token names the current CA alone.
      return this.status();
    }
    if (cluster === undefined || isInFlight) {
      const late = this.status().machines.filter(({ renewed }) => !renewed);
      const names = late.map(({ role, name }) => `${role} ${name}`).join(', ');
      const message = `The CA is already being rotated. These have not renewed their certificates yet: ${names}. Start or remove them, or drop the old CA now with \`orion cert rotate --finish\`.`;
      throw new OrionError('CONFLICT', message);
    }
    const { domain } = signer;
    const scope = { domain, addresses: peerAddressesOf(controlPlane) };
    const next = signerOf(domain, await newCa(scope, wallMs(), issue));
    const publicKey = new X509Certificate(next.certificate).publicKey.export({ type: 'spki', format: 'pem' });
    const cross = await crossCertificate(
      { ...scope, publicKey: publicKey.toString() },
      signer,
      wallMs(),
      issue,
    );
    const secret = newSecret((cluster.secrets.at(-1)?.generation ?? 0) + 1);
    const peers = controlPlane.view.security.credentials().filter(({ role }) => role === 'peer');
    const boxes = [
      ['recovery', cluster.recoveryKey] as const,
      ...peers.map(({ name, box }) => [recipientOf(name), box] as const),
    ];
    await this.#propose(
      {
        kind: 'security.rotate',
        generation: secret.generation,
        authority: recordOf(next),
        authorityKey: sealCaKey(secret, next, domain),
        cross,
        sealed: Object.fromEntries(boxes.map(([name, box]) => [name, sealSecret(secret, domain, box)])),
      },
      origin,
    );
    await this.#resealSecrets(origin);
    const status = this.status();
    await renewOwn(); // New tokens and invitations name the new CA, so this peer has to present it.
    return status;
  }

  /** Seals the keys of service secrets with the current cluster secret (M4). */
  async #resealSecrets(origin: Origin): Promise<void> {
    const { controlPlane, security } = this.#options;
    await controlPlane.readBarrier();
    const { secrets } = security;
    const current = secrets.at(-1);
    if (current === undefined) return;
    const { generation, keys: to } = current;
    const keys = controlPlane.view.security.secrets().flatMap((row) => {
      const from = secrets.find((one) => one.generation === row.generation);
      if (from === undefined || from === current) return [];
      const key = passOnKey(row, from.keys.box, to.box.publicKey);
      return [{ name: row.name, version: row.version, key, generation }];
    });
    if (keys.length > 0)
      await this.#propose({ kind: 'secret.reseal', keys }, { ...origin, operation: randomId() });
  }

  async #admit(
    machine: NewMachine,
    secret: string,
    signer: Signer,
  ): Promise<{ readonly certificate: string; readonly machine: JoinedMachine }> {
    const { role, name, publicKey, box, addresses, joins } = machine;
    const hash = keyHashOf(provedKey(secret, machine)); // M1
    const before = this.#options.controlPlane.view.security.credential(role, name);
    const isRepeated = before?.key === hash;
    if (before !== undefined && !isRepeated) await this.#assertGone(before);
    const member = this.#options.controlPlane.cluster().peers.find(({ id }) => id === name);
    const replaces = isRepeated ? before.joins?.replaces : (member?.storeId ?? undefined);
    const { certificate, issued } = await certify(
      signer,
      { identity: { role, name }, publicKey, addresses },
      { nowMs: this.#options.wallMs(), issue: this.#options.issue },
    );
    return {
      certificate,
      machine: {
        role,
        name,
        key: hash,
        box,
        ...issued,
        ...(before !== undefined && { replaces: before.key }),
        ...(role === 'peer' &&
          joins !== undefined && { joins: { ...joins, ...(replaces !== undefined && { replaces }) } }),
      },
    };
  }

  /** Throws CONFLICT while the machine of `row` is alive, because another one wants its name. */
  async #assertGone({ role, name }: CredentialRow): Promise<void> {
    const { controlPlane } = this.#options;
    if (role === 'peer') {
      const { peers } = (await controlPlane.stats()).cluster; // as the leader sees it
      const heardMs = peers.find(({ id }) => id === name)?.lastContactMs ?? Infinity;
      if (heardMs > limits.nodeDownMs) return;
    } else if ((controlPlane.view.nodes.get(name)?.status.state ?? 'down') === 'down') return;
    const message = `Another ${role} "${name}" is running: name this machine with --id, or stop the other one, wait ten seconds, and try again.`;
    throw new OrionError('CONFLICT', message);
  }

  #signer(): Signer {
    const { security } = this.#options;
    const { signer } = security;
    if (signer !== undefined) return signer;
    if (security.mode === 'open') {
      throw new OrionError('CONFLICT', 'This cluster is insecure: `orion cluster lock` protects it first.');
    }
    throw new OrionError('BUSY', 'This peer does not have the keys of the cluster yet: ask another one.');
  }

  #newInvitation(role: MachineRole, { fingerprint }: Signer): Invitation {
    const peers = this.#options.controlPlane.peerApis().map((url) => formatAddress(addressOfUrl(url)));
    return newInvitation({ role, authority: fingerprint, peers });
  }

  #propose(body: CommandBody, origin: Origin): Promise<void> {
    return proposeSecurity(this.#options.controlPlane, body, origin);
  }

  /** What machines trust, and send along with their certificates. */
  #trust(): Pick<RenewResponse, 'authorities' | 'crosses'> {
    const { cluster } = this.#options.controlPlane.view.security;
    return cluster === undefined ? { authorities: [], crosses: [] } : trustOf(cluster);
  }
}

const inviteOf = (invitation: Invitation): NewInvite => ({
  id: inviteIdOf(invitation),
  role: invitation.role,
  seconds: limits.inviteSeconds,
});

/**
 * Returns undefined if the proxy's certificate is still good. The state has no record of these: each names the key of its node's
 * agent, so it ends with that key, or with its CA. Throws INVALID.
 */
async function certifyProxy(
  signer: Signer,
  agent: CredentialRow,
  { proxyKey, proxyCertificate }: AgentRenewalBody,
  { nowMs, issue }: { readonly nowMs: number; readonly issue: Issue | undefined },
): Promise<string | undefined> {
  const leaf = parseLeaf(proxyCertificate ?? '');
  if (leaf !== undefined && isGood(leaf, { signer, addresses: [], nowMs })) return undefined;
  const publicKey = parsePublicKey(proxyKey).export({ type: 'spki', format: 'pem' }).toString();
  return issueProxyLeaf(signer, { node: agent.name, agentKey: agent.key, publicKey }, nowMs, issue);
}

function parseLeaf(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}
