// The last step of a takeover: signs its record, and appends it to the new log.

import type { Snapshot } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import type { Takeover, TakeoverRow } from '../../model/takeover.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { signTakeover } from '../../platform/pki/takeovers.ts';
import { chunksOf } from '../peer/snapshots/ports.ts';
import { takeoverKey } from '../state/row.ts';
import type { Storage } from '../storage/open.ts';
import { readChunk } from '../storage/snapshot-chunk.ts';
import { appendCommands } from './begin.ts';

interface TakeoverFacts {
  readonly dataDir: string;
  readonly api: string;
  /** Of two with the same id, the later one counts. */
  readonly formers: readonly { readonly id: string; readonly api: string }[];
  readonly lost: readonly string[];
}

export async function recordTakeover(storage: Storage, base: Snapshot, facts: TakeoverFacts): Promise<void> {
  const { peerId, storeId, clusterId, epoch } = storage.log.identity;
  const signed = signTakeover(
    {
      clusterId: present(clusterId, 'a recovered peer has a cluster'),
      epoch,
      peer: peerId,
      storeId,
      api: facts.api,
      time: new Date().toISOString(),
      formers: facts.formers.map(({ id, api }) => ({ name: id, api })),
      lost: facts.lost,
      overrules: [],
    },
    await previousTakeover(storage),
    new CredentialFile(facts.dataDir).current,
  );
  await appendCommands(storage, base, [{ kind: 'takeover.record', signed }]);
}

async function previousTakeover({ state }: Storage): Promise<Takeover | undefined> {
  const source = await state.openSnapshot();
  try {
    for await (const chunk of chunksOf(source)) {
      const text = readChunk(chunk).find(({ key }) => key === takeoverKey)?.text;
      if (text !== undefined) return (JSON.parse(text.toString()) as TakeoverRow).own?.takeover;
    }
    return undefined;
  } finally {
    await source.close();
  }
}
