// What a takeover adds to a recovery: its signed record, and the lost nodes as down. No successor waits for their leases, because the
// user has confirmed that they are off.
// The commands end the old log, so they take effect in one step with the new configuration: no crash leaves a recovery without them.

import { membersOf } from '../../../raft/membership.ts';
import { asIndex } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import type { CommandBody } from '../../model/command.ts';
import { openLeaseOf } from '../../model/services/leases.ts';
import { takenOverReason } from '../../model/taken-over.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { signTakeover } from '../../platform/pki/takeovers.ts';
import type { View } from '../state/view.ts';
import type { Storage } from '../storage/open.ts';
import { appendCommands } from './begin.ts';
import { type Replayed, replayInMemory } from './replay.ts';
import { newestConfiguration } from './survivor.ts';

interface TakeoverFacts {
  readonly dataDir: string;
  readonly api: string;
  /** The peers in cluster.toml. Addresses in the log count more. */
  readonly listed: readonly { readonly id: string; readonly api: string }[];
  readonly lost: readonly string[];
}

/** The epoch must have been raised, so that no peer of the old cluster ever gets these entries. */
export async function recordTakeover(storage: Storage, facts: TakeoverFacts): Promise<void> {
  const { lastIndex, hardState } = storage.log.restored;
  const { view, time } = await replayInMemory(storage);
  const end = { index: asIndex(lastIndex), term: hardState.term, time };
  await appendCommands(storage, end, [
    ...givingUp(view, facts.lost, end),
    signedRecord(storage, { view, time }, facts),
  ]);
}

/** `end`: the commands follow this entry, in its term. */
export function givingUp(
  view: View,
  lost: readonly string[],
  end: { readonly index: number; readonly term: number },
): readonly CommandBody[] {
  const fence = { term: end.term };
  const commands: CommandBody[] = [];
  for (const node of lost.flatMap((name) => view.nodes.get(name) ?? [])) {
    const { name, resourceVersion } = node.metadata;
    const reason = takenOverReason;
    commands.push({ kind: 'node.state', fence, node: name, resourceVersion, state: 'down', reason });
    const downAt = end.index + commands.length;
    const opened = view.assignmentsOfNode(name).flatMap((one) => openLeaseOf(one, node, downAt) ?? []);
    const leases = [...(node.status.leases ?? []), ...opened].map(({ replica, since }) => ({
      replica,
      since,
    }));
    if (leases.length > 0) commands.push({ kind: 'node.endLeases', fence, node: name, leases });
  }
  return commands;
}

function signedRecord({ log }: Storage, { view, time }: Replayed, facts: TakeoverFacts): CommandBody {
  const { peerId, storeId, epoch } = log.identity;
  const genesis = present(log.restored.genesis, 'a survivor has a genesis');
  const members = membersOf(newestConfiguration(log.restored, genesis));
  const signed = signTakeover(
    {
      clusterId: genesis.clusterId,
      epoch,
      peer: peerId,
      storeId,
      api: facts.api,
      // A clock that is behind must not turn this side's last backups into those of the other side.
      time: new Date(Math.max(time, Date.now())).toISOString(),
      formers: [
        ...facts.listed.map(({ id, api }) => ({ name: id, api })),
        ...members.map(({ peerId: name, api }) => ({ name, api })),
      ],
      staying: [...view.nodes.values()]
        .map(({ metadata }) => metadata.name)
        .filter((name) => !facts.lost.includes(name)),
      overrules: [],
    },
    view.security.takeover?.own?.takeover,
    new CredentialFile(facts.dataDir).current,
  );
  return {
    kind: 'takeover.record',
    signed,
    members: members.map((one) => ({ name: one.peerId, storeId: one.storeId })),
  };
}
