// A cluster that is protected from its first moment: what `orion cluster init` writes before the first peer starts.
//
// F1. The command that puts the authority into the state waits in a file beside the data. The peer proposes it once it leads, and
//     deletes the file once it is applied (first-command.ts).
// F2. Everything private stands there sealed. The private half of the recovery key is stored nowhere.

import { OrionError } from '../../lib/errors.ts';
import { recipientOf } from '../../model/security/security.ts';
import { enrolMachine, recordOf, signerOf } from './certify.ts';
import { newSecret, type OpenSecret, sealCaKey, sealSecret } from './cluster-secret.ts';
import { CredentialFile } from './credentials.ts';
import { writeFirstCommand } from './first-command.ts';
import { newDomain } from './identity.ts';
import { encodeInvitation, inviteIdOf, newInvitation } from './invitation.ts';
import { type Issue, newCa } from './issuing.ts';

interface BootstrapMachine {
  readonly name: string;
  /** Its data directory: it exists, and has no credentials. */
  readonly directory: string;
}

export interface BootstrapOptions {
  readonly peer: BootstrapMachine;
  /** On the same box. */
  readonly agent: BootstrapMachine;
  /** IP addresses of the box, by which programs may call it. */
  readonly addresses: readonly string[];
  /** `host:port` of the API, where the next box finds the cluster. */
  readonly api: string;
  /** Public half (recovery-key.ts). */
  readonly recoveryKey: string;
  readonly nowMs: number;
  /** How long the invitation for the next box is valid, from the start of the cluster on. */
  readonly inviteSeconds: number;
  /** Default: in a process of its own. */
  readonly issue?: Issue;
}

export interface Founded {
  /** Invitation for the next box. */
  readonly token: string;
  /** PEM: by it the clients of this box know the cluster. */
  readonly authority: string;
  /** For what else the founder signs or seals. */
  readonly secret: OpenSecret;
}

/** Throws CONFLICT when one of the directories has credentials. */
export async function foundCluster(options: BootstrapOptions): Promise<Founded> {
  const { peer, agent, addresses, recoveryKey, nowMs, issue } = options;
  const files = { peer: emptyFile(peer), agent: emptyFile(agent) };
  const domain = newDomain();
  const signer = signerOf(domain, await newCa(domain, nowMs, issue));
  const { certificate: authority, fingerprint } = signer;
  const trust = { authorities: [authority], crosses: [] };
  const subjects = [
    { identity: { role: 'peer', name: peer.name }, addresses },
    { identity: { role: 'agent', name: agent.name }, addresses: [] },
  ] as const;
  const [peerMade, agentMade] = await Promise.all([
    enrolMachine(signer, trust, subjects[0], { nowMs, issue }),
    enrolMachine(signer, trust, subjects[1], { nowMs, issue }),
  ]);
  const secret = newSecret(1);
  const invitation = newInvitation({ role: 'peer', authority: fingerprint, peers: [options.api] });
  writeFirstCommand(peer.directory, {
    kind: 'security.found',
    mode: 'locked',
    domain,
    authority: recordOf(signer),
    authorityKey: sealCaKey(secret, signer, domain),
    secret: {
      recovery: sealSecret(secret, domain, recoveryKey),
      [recipientOf(peer.name)]: sealSecret(secret, domain, peerMade.machine.box),
    },
    recoveryKey,
    machines: [peerMade.machine, agentMade.machine],
    invite: { id: inviteIdOf(invitation), role: 'peer', seconds: options.inviteSeconds },
  });
  files.agent.replace(agentMade.credentials);
  files.peer.replace(peerMade.credentials);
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
