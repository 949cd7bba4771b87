// Records the versions that run on the volumes of this node, and serves the leader's calls about them.

import type { MemberSummary } from '../../../src/model/volumes/version-schema.ts';
import { boundedSummaries, parseRecord, summarizeMember } from '../../../src/model/volumes/versions.ts';
import { readVersion, summarizeVersions } from '../../../src/protocol/agent/versions.ts';
import type { AgentModule } from '../../module.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import { VersionRecorder } from './recorder.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
}

export const versionModule: AgentModule<Needs, VersionRecorder> = (host, { reconciler }) => {
  const { on, serve, records, log } = host;
  const { versions } = reconciler.layout;
  const recorder = new VersionRecorder({ host: reconciler, records, log });
  reconciler.extend(recorder);
  on('versions.current', (message) => recorder.onDescription(message));
  on('versions.awaited', ({ members }) => recorder.onAwaited(members));
  const summaryOfId = (id: string): (readonly [string, MemberSummary[]])[] => {
    const record = parseRecord(versions.read(id) ?? '');
    return record === undefined ? [] : [[id, record.members.map(summarizeMember)]];
  };
  serve(summarizeVersions, async ({ ids }) => ({ versions: boundedSummaries(ids.flatMap(summaryOfId)) }));
  serve(readVersion, async ({ id, volume }) => ({
    text: versions.read(volume === undefined ? id : recorder.labelOf(volume)),
  }));
  return recorder;
};
