// Fetches and builds the source of a replica. It has no teardown: replicas share versions, and `Sources` prunes unused ones.

import { hasOwnFiles } from '../../src/model/manifest/workload-rules.ts';
import { failureIf, type ReplicaStep } from '../replicas/step.ts';
import type { Sources } from './sources.ts';

export const sourceStep = (sources: Sources): ReplicaStep => ({
  name: 'source',
  async run({ replica: { assigned }, isWanted, onProgress, waitFor }) {
    if (!hasOwnFiles(assigned.workload)) return undefined;
    return failureIf(
      'SOURCE_FAILED',
      await waitFor('its files', sources.prepare(assigned, isWanted, onProgress)),
    );
  },
});
