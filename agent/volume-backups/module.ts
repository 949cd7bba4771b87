// Adds backups to the volumes of this node, and serves the leader's calls about targets and repositories.

import {
  checkBackups,
  listBackups,
  sightBackupTarget,
  uploadState,
} from '../../src/protocol/agent/backup-orders.ts';
import { readBackupVersion } from '../../src/protocol/agent/versions.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule } from '../module.ts';
import type { Sources } from '../sources/sources.ts';
import type { VolumeReconciler } from '../volumes/orders/reconciler.ts';
import { Backups } from './backups.ts';
import { probeTarget } from './identity.ts';
import { checkRepository, listRepository, readVersionInRepository } from './queries.ts';
import { StateUpload } from './state-upload.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
  readonly sources: Sources;
}

export const volumeBackupModule: AgentModule<Needs, Lifecycle> = (host, { reconciler, sources }) => {
  const { serve, directory, runtimes, masking, clock, log } = host;
  reconciler.extend(new Backups({ directory, host: reconciler, runtimes, sources, masking, clock, log }));
  const node = { directory, clock: reconciler.layout.clock };
  const stateUpload = new StateUpload(directory, node.clock);
  serve(sightBackupTarget, async ({ place, ...manner }, signal) => ({
    sighting: await probeTarget(directory, place, manner, signal),
  }));
  serve(listBackups, (request, signal) => listRepository(node, request, signal));
  serve(readBackupVersion, (request, signal) => readVersionInRepository(node, request, signal));
  serve(checkBackups, (request, signal) => checkRepository(node, request, signal));
  serve(uploadState, ({ step }, signal) => stateUpload.onStep(step, signal));
  return { onSessionEnd: () => stateUpload.onSessionEnd() };
};
