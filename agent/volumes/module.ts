// Connects the volumes of this node to the session: the leader's orders and deletions, and the reports about them.

import type { Members } from '../../src/platform/pki/members.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule } from '../module.ts';
import { VolumeReconciler } from './orders/reconciler.ts';
import type { Pausing } from './pausing/pausing.ts';
import { Volumes } from './volumes.ts';

interface Needs {
  readonly pausing: Pausing;
  readonly members: () => Members | undefined;
}

interface VolumeModule extends Lifecycle {
  readonly reconciler: VolumeReconciler;
  readonly volumes: Volumes;
}

export const volumeModule: AgentModule<Needs, VolumeModule> = (host, { pausing, members }) => {
  const { on, session } = host;
  const reconciler: VolumeReconciler = new VolumeReconciler({
    ...host,
    members,
    pausing,
    isUsed: (name) => volumes.isUsed(name),
    recordsPlaces: () => session.capabilities.has('level4'),
    onPlace: () => volumes.onPlace(),
  });
  const volumes = new Volumes({ ...host, orders: reconciler });
  on('volumes.remove', (message) => volumes.onDeleted(message.volumes));
  return {
    reconciler,
    volumes,
    start: () => reconciler.start(),
    onWelcome() {
      volumes.report();
      reconciler.onWelcome();
    },
    onAssignments: () => reconciler.onAssignments(),
    onStatus({ state }, replica) {
      volumes.onReplicas();
      if (replica?.volumes !== undefined && state === 'failed') reconciler.place.suspect();
    },
    onSessionEnd: () => reconciler.onSessionEnd(),
    close: () => reconciler.close(),
  };
};
