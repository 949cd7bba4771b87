// `orion cluster join` on a machine that has survived a restore, a recovery or a takeover of its cluster.
//
// J1. Only a peer or agent whose key the cluster refuses, or a peer that a takeover has left behind, gets a new one, so a repeated command uses no invitation.
// J2. Nothing changes before the cluster has admitted the machine. The old data of its peer is set aside, and the agent keeps everything.

import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { allowClusterChange } from '../../../agent/session/cluster-change.ts';
import { readSide, writeSide } from '../../../agent/session/side-file.ts';
import { forgetSigners } from '../../../agent/session/signers-file.ts';
import { parseAddress } from '../../lib/address.ts';
import { present } from '../../lib/assert.ts';
import { isOrionError } from '../../lib/errors.ts';
import type { TakeoverReply } from '../../model/takeover-schema.ts';
import { relationOf, type SignedTakeover } from '../../model/takeover.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { parseInvitation } from '../../platform/pki/invitation.ts';
import { joinCluster, type JoiningMachine } from '../../platform/pki/joining.ts';
import { ownAddresses } from '../../platform/pki/own-addresses.ts';
import { requestRenewal } from '../../platform/pki/renewal-call.ts';
import { compareTakeovers } from '../../platform/pki/takeover-call.ts';
import {
  agentDirectory,
  clusterFile,
  type InstalledMachine,
  joiningKeysFile,
  peerDirectory,
  urlOf,
  writeMachine,
} from './machine.ts';
import type { JoinedMachine } from './set-up.ts';

const responseMs = 10_000;

export interface RejoinOptions {
  readonly token: string;
  readonly directory: string;
  /** False for a machine in a terminal, which repeats the command at each start. */
  readonly isTyped: boolean;
  readonly stopPeer: () => void;
  readonly say: (text: string) => void;
}

export interface Rejoined extends JoinedMachine {
  /** Whether the machine has used the token, and has new keys. */
  readonly isAdmitted?: boolean;
}

/** Prepares the files; the caller restarts peer and agent. Changes nothing if no peer of the token is reachable. */
export async function rejoin(before: InstalledMachine, options: RejoinOptions): Promise<Rejoined> {
  const { token, directory, say } = options;
  const urls = parseInvitation(token)
    .peers.flatMap((text) => parseAddress(text) ?? [])
    .map(urlOf);
  const refusals = await Promise.all([
    before.role !== 'agent' && isRefused(urls, peerDirectory(directory), ownAddresses()),
    isRefused(urls, agentDirectory(directory), []),
  ]);
  if (refusals.includes(undefined)) {
    say(`warning: no response from ${urls.join(', ')}, so the token was not used`);
    return { machine: before, invitation: undefined };
  }
  const { name } = before;
  const replies = await takeoversAt(urls, directory);
  // The takeover that has left this peer behind.
  const takeover =
    before.role === 'agent' ? undefined : replies.find(({ away }) => away.includes(name))?.signed;
  const [isPeerRefused, isNewAgent] = refusals;
  const isNewPeer = isPeerRefused === true || takeover !== undefined; // J1
  const staging = mkdtempSync(join(directory, 'joining-'));
  try {
    const joining: JoiningMachine[] = [];
    if (isNewPeer) {
      const joins = placeOf(name, directory);
      joining.push({
        role: 'peer',
        name,
        directory: peerDirectory(staging),
        addresses: [...ownAddresses()],
        joins,
      });
    }
    if (isNewAgent) joining.push({ role: 'agent', name, directory: agentDirectory(staging), addresses: [] });
    const keysFile = joiningKeysFile(directory);
    const response = joining.length === 0 ? undefined : await joinCluster(token, joining, { keysFile, say }); // J2
    const peers = [...new Set([...before.peers, ...urls])];
    const machine: InstalledMachine = { ...before, peers, ...(isNewPeer && { role: 'member' }) };
    writeMachine(machine, undefined, directory);
    if (isNewPeer) replacePeer(peerDirectory(staging), options);
    const { current } = new CredentialFile(agentDirectory(staging));
    if (current !== undefined) new CredentialFile(agentDirectory(directory)).replace(current);
    allowClusterChange(agentDirectory(directory));
    if (response !== undefined || (options.isTyped && isOtherSide(replies, agentDirectory(directory))))
      forgetSigners(agentDirectory(directory));
    if (takeover !== undefined && hasToLeave(name, takeover, agentDirectory(directory)))
      writeSide(agentDirectory(directory), { signed: takeover, isLeaving: true });
    return { machine, invitation: response?.next, isAdmitted: response !== undefined };
  } catch (error) {
    // A machine in a terminal is started with the command, and so the token, with which it first joined.
    if (takeover === undefined || !isOrionError(error, 'FORBIDDEN')) throw error;
    say(`warning: the peer of this machine has not rejoined: ${error.message}`);
    return { machine: before, invitation: undefined };
  } finally {
    removeTreeSync(staging);
  }
}

/** Undefined if no peer can tell. A renewal identifies a machine by its key, even if its certificate has expired. */
async function isRefused(
  urls: readonly string[],
  directory: string,
  addresses: readonly string[],
): Promise<boolean | undefined> {
  const { current } = new CredentialFile(directory);
  if (current === undefined) return true;
  try {
    await Promise.any(urls.map((url) => requestRenewal(url, current, addresses, responseMs)));
    return false;
  } catch (error) {
    return (error as AggregateError).errors.some((one) => isOrionError(one, 'FORBIDDEN')) ? true : undefined;
  }
}

async function takeoversAt(urls: readonly string[], directory: string): Promise<readonly TakeoverReply[]> {
  const { current: security } = new CredentialFile(agentDirectory(directory));
  const replies = await Promise.all(urls.map((url) => compareTakeovers(url, { security })));
  return replies.filter((reply) => reply !== undefined);
}

function isOtherSide(replies: readonly TakeoverReply[], directory: string): boolean {
  const own = readSide(directory)?.signed.takeover.id;
  return replies.some(({ signed }) => signed !== undefined && signed.takeover.id !== own);
}

/** By itself, an agent follows neither a rival, nor a takeover in an epoch that a plain recovery has given its side, too. */
function hasToLeave(name: string, { takeover }: SignedTakeover, directory: string): boolean {
  const own = readSide(directory)?.signed.takeover;
  if (own === undefined) return !takeover.staying.includes(name);
  return relationOf(takeover, { ...own, own }) === 'rival';
}

function placeOf(name: string, directory: string): { readonly api: string; readonly raft: string } {
  const { peers } = loadCluster(clusterFile(directory), { joins: true, isEncrypted: true });
  const { api, raft } = present(
    peers.find(({ id }) => id === name),
    'a machine lists its own peer',
  );
  return { api, raft };
}

function replacePeer(staged: string, { directory, stopPeer, say }: RejoinOptions): void {
  const own = peerDirectory(directory);
  stopPeer();
  if (existsSync(own)) {
    const kept = mkdtempSync(`${own}.replaced-`);
    renameSync(own, kept);
    say(`the old data of this peer is kept in ${kept}; delete it once the cluster is complete`);
  }
  renameSync(staged, own);
}
