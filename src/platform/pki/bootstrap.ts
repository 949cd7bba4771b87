// Bootstraps a secure cluster: the files that `orion cluster init` writes before the first peer starts.
//
// F1. The command that stores the CA in the state waits in a file in the data directory. The peer proposes it once it leads, and
//     deletes the file once it is applied (first-command.ts).
// F2. All private data in that file is sealed. The private half of the recovery key is never stored.

import { OrionError } from '../../lib/errors.ts';
import { recipientOf } from '../../model/security/security.ts';
import { enrolMachine, recordOf, signerOf } from './certify.ts';
import { newSecret, type OpenSecret, sealCaKey, sealSecret } from './cluster-secret.ts';
import { CredentialFile } from './credentials.ts';
import { type FirstCommand, writeFirstCommand } from './first-command.ts';
import { newDomain } from './identity.ts';
import { encodeInvitation, inviteIdOf, newInvitation } from './invitation.ts';
import { type Issue, newCa } from './issuing.ts';

interface BootstrapMachine {
  readonly name: string;
  /** Its data directory: it exists, and has no credentials. */
  readonly directory: string;
}

export interface Founder {
  readonly peer: BootstrapMachine;
  /** On the same machine. */
  readonly agent: BootstrapMachine;
  /** The machine's IP addresses, for its certificate. */
  readonly addresses: readonly string[];
}

export interface BootstrapOptions extends Founder {
  /** The other initial peers of a cluster.toml. */
  readonly others?: readonly Founder[];
  /** `host:port` of the API, where the next machine joins. */
  readonly api: string;
  /** Public half (recovery-key.ts). */
  readonly recoveryKey: string;
  readonly nowMs: number;
  /** How long the first invitation is valid, counted from the cluster's start. */
  readonly inviteSeconds: number;
  /** Default: in a separate process. */
  readonly issue?: Issue;
}

export interface Founded {
  /** The invitation for the next machine. */
  readonly token: string;
  /** The CA certificate, as PEM, for this machine's clients. */
  readonly authority: string;
  /** For anything else that the caller signs or seals. */
  readonly secret: OpenSecret;
}

/** Throws CONFLICT when one of the directories has credentials. */
export async function foundCluster(options: BootstrapOptions): Promise<Founded> {
  const { recoveryKey, nowMs, issue } = options;
  const founders = [options, ...(options.others ?? [])];
  const subjects = founders.flatMap(({ peer, agent, addresses }) => [
    { identity: { role: 'peer', name: peer.name }, addresses, file: emptyFile(peer) } as const,
    { identity: { role: 'agent', name: agent.name }, addresses: [], file: emptyFile(agent) } as const,
  ]);
  const domain = newDomain();
  const scope = { domain, addresses: founders.flatMap(({ addresses }) => addresses) };
  const signer = signerOf(domain, await newCa(scope, nowMs, issue));
  const { certificate: authority, fingerprint } = signer;
  const trust = { authorities: [authority], crosses: [] };
  const made = await Promise.all(
    subjects.map(
      async (one) => [one.file, await enrolMachine(signer, trust, one, { nowMs, issue })] as const,
    ),
  );
  const machines = made.map(([, { machine }]) => machine);
  const secret = newSecret(1);
  const invitation = newInvitation({ role: 'peer', authority: fingerprint, peers: [options.api] });
  const forPeers = machines
    .filter(({ role }) => role === 'peer')
    .map(({ name, box }) => [recipientOf(name), sealSecret(secret, domain, box)] as const);
  const command: FirstCommand = {
    kind: 'security.found',
    mode: 'locked',
    domain,
    authority: recordOf(signer),
    authorityKey: sealCaKey(secret, signer, domain),
    secret: { recovery: sealSecret(secret, domain, recoveryKey), ...Object.fromEntries(forPeers) },
    recoveryKey,
    machines,
    invite: { id: inviteIdOf(invitation), role: 'peer', seconds: options.inviteSeconds },
  };
  for (const { peer } of founders) writeFirstCommand(peer.directory, command);
  for (const [file, { credentials }] of made.toReversed()) file.replace(credentials);
  return { token: encodeInvitation(invitation), authority, secret };
}

function emptyFile({ directory }: BootstrapMachine): CredentialFile {
  const file = new CredentialFile(directory);
  if (file.current === undefined) return file;
  throw new OrionError(
    'CONFLICT',
    `${directory} belongs to a cluster already: \`orion cluster status\` shows it.`,
  );
}
