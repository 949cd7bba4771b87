// Reports the resource usage of this node, and serves its history.

import { readUsage } from '../../src/protocol/agent/usage.ts';
import type { AgentModule } from '../module.ts';
import type { VolumeReconciler } from '../volumes/orders/reconciler.ts';
import { spareBytesIn, usageOf } from '../volumes/space.ts';
import { UsageMeter } from './meter.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
}

export const usageModule: AgentModule<Needs, UsageMeter> = (host, { reconciler }) => {
  const { serve, session, supervisor, machine, timing } = host;
  const meter = new UsageMeter({
    ...host,
    running: () => supervisor().running,
    onMemory: (replica, memory) => supervisor().checkMemory(replica, memory),
    isAssigned: (assignmentId) => supervisor().has(assignmentId),
    gpus: async () => (session.capabilities.has('level2') ? machine.measureGpus() : undefined),
    spareBytes: async () => (session.capabilities.has('level3') ? spareBytesIn(reconciler.place) : undefined),
    volumeDisks: async () => usageOf(session.capabilities.has('level4') ? reconciler.disks() : []),
    sampleMs: timing.usageSampleMs,
  });
  serve(readUsage, (request) => meter.readHistory(request));
  return meter;
};
