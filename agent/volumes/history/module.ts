// Adds kept data, imports and exports to the volumes of this node.

import { keepGroup } from '../../../src/protocol/agent/keeping.ts';
import type { AgentModule } from '../../module.ts';
import type { Tunnels } from '../../tunnels/tunnels.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import { exportVolume } from './export.ts';
import { OtherGroups } from './other-groups.ts';
import { KeptRemoval } from './removal.ts';
import { RolloutKeeper } from './rollouts.ts';
import { localSources } from './sources.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
  readonly tunnels: Tunnels;
}

export const volumeHistoryModule: AgentModule<Needs, RolloutKeeper> = (host, { reconciler, tunnels }) => {
  const { on, serve, send, directory, runtimes, records, logs, log } = host;
  const removal = new KeptRemoval(reconciler, log);
  const otherGroups = new OtherGroups((request) => void send({ type: 'keep.request', ...request }));
  const keeper = new RolloutKeeper(reconciler, {
    removal,
    records,
    images: runtimes.container,
    otherGroups,
    note: (assignmentId, text) => logs.note(assignmentId, text),
    log,
  });
  const imports = localSources({
    host: reconciler,
    engine: runtimes.container.engine,
    agentDirectory: directory,
  });
  for (const extension of [removal, keeper, imports]) reconciler.extend(extension);
  on('keep.progress', (message) => otherGroups.onProgress(message));
  serve(keepGroup, ({ keep, stage }, session) =>
    keeper.keepForOther(keep, stage, session).then((error) => ({ error })),
  );
  on('volumes.forget', (message) => {
    removal.onForget(message);
    void reconciler.paths.forget(message.id);
  });
  on('volumes.export', ({ id, volume, withExcluded }) =>
    tunnels.onTransfer(id, (frames, signal) =>
      exportVolume(reconciler, volume, frames, signal, withExcluded),
    ),
  );
  return keeper;
};
