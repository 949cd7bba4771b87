// The process of a leader: the product's scheduler, dispatcher, API and the features that concern apps, put together as
// src/server/main.ts does it. Each new leader is a new one, and so knows only the state.

import type { Server } from 'node:http';
import { stateBackupRoutes } from '../../../src/features/state-backups/routes.ts';
import { coversLaterVolumes } from '../../../src/features/state-backups/schedule.ts';
import { BackupWorker } from '../../../src/features/state-backups/worker.ts';
import { mergeParts } from '../../../src/lib/merge-parts.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { Backup } from '../../../src/model/objects.ts';
import type { BackupCopy } from '../../../src/model/state-backups.ts';
import { createBodies } from '../../../src/server/api/bodies.ts';
import { planDryRun } from '../../../src/server/control/scheduler/dry-run.ts';
import { planLoss } from '../../../src/server/control/scheduler/loss.ts';
import { planRebalance } from '../../../src/server/control/scheduler/rebalance.ts';
import type { PlanningFacts } from '../../../src/server/control/scheduler/scheduler.ts';
import { Dispatcher } from '../../../src/server/dispatcher/dispatcher.ts';
import type { Feature, FeatureHost, RunningFeature } from '../../../src/server/feature.ts';
import * as features from '../../../src/server/features.ts';
import type { Ports } from '../../../src/server/ports.ts';
import { createControl } from '../../../src/server/startup/controllers.ts';
import { noArchives } from '../../api/no-archives.ts';
import { noPlan } from '../../api/no-plan.ts';
import { buildTestApi } from '../../api/rig.ts';
import { runOnLeader } from '../whole/controllers.ts';
import type { SimProcess } from '../whole/process.ts';
import { apiUrl, type Term } from './term.ts';

/** The others need a network or a disk. */
const simulatedFeatures: readonly Feature[] = [
  features.appFeature,
  features.appActionFeature,
  features.backupFeature,
  features.isolationStopFeature,
  features.pathFeature,
  features.placeFeature,
  features.prefetchFeature,
  features.rehearsalFeature,
  features.shareLeaseFeature,
  features.updateFeature,
  features.volumeFeature,
];

interface LeaderOptions {
  readonly term: Term;
  readonly process: SimProcess;
  readonly prng: Prng;
  /** A backup of the state has reached its target. */
  readonly onBackup: () => void;
  readonly onError: (error: unknown) => void;
}

export interface Leader {
  readonly process: SimProcess;
  readonly gateway: Dispatcher;
  readonly server: Server;
}

export async function startLeader(options: LeaderOptions): Promise<Leader> {
  const { term, process, prng, onError } = options;
  const { clock } = process;
  const { view } = term;
  const peerHost = {
    peer: Object.assign(term, { measures: () => ({ waitingProposals: 0, unflushedRows: 0 }) }),
    id: term.cluster().self,
    propose: term.proposeAsLeader.bind(term),
    ports: () => ports,
    onStop: () => {},
    clock,
    random: () => prng.fraction(),
    log: () => {},
    logError: () => onError,
  } as unknown as FeatureHost;
  const { control, recorder } = createControl(peerHost, () => gateway.usage.memory);
  runOnLeader(term, process, [control, recorder]);
  const onEvent: FeatureHost['onEvent'] = (event) => recorder.record(event);
  const deliver: FeatureHost['deliver'] = (node, { secret }) => ({ version: 'v1', data: secret, key: node });
  const lookup: FeatureHost['lookup'] = (name, _options, done) =>
    done(new Error(`${name} is not looked up`), '', 4);
  const gateway: Dispatcher = new Dispatcher({
    controlPlane: term,
    liveness: control,
    onEvent,
    lookup,
    deliver,
    clock,
    log: () => {},
  });
  const { agents, usage, traffic, tunnels } = gateway;
  const host: FeatureHost = {
    ...peerHost,
    agents,
    usage,
    traffic,
    tunnels,
    deliver,
    onEvent,
    bodies: createBodies(),
  };
  const running: RunningFeature[] = [];
  for (const { start } of simulatedFeatures) running.push((await start?.(host)) ?? {});
  runOnLeader(
    term,
    process,
    running.flatMap(({ controllers = [] }) => controllers),
  );
  const ports = {
    archives: noArchives,
    lastPoll: () => undefined,
    coversLaterVolumes,
    waitForHome: () => undefined,
    ...mergeParts(running, 'ports'),
  } as unknown as Ports;
  backUpState(options);

  const { memory } = usage;
  const facts = (): PlanningFacts => ({ liveNodes: control.liveNodes, wallMs: clock.wallMs(), memory });
  const { app } = buildTestApi({
    controlPlane: term,
    clock,
    ports,
    usage,
    handlers: [...running.flatMap(({ routes = [] }) => routes), ...stateBackupRoutes()],
    planner: {
      ...noPlan,
      memory,
      dryRun: (changes) => planDryRun(view, changes, facts()),
      loss: (node, failovers) => planLoss(view, node, { ...facts(), failovers }),
      rebalance: () => planRebalance(view, facts()),
    },
    allowedHosts: [apiUrl],
    log: (fields, message) => message === 'request failed' && onError(new Error(JSON.stringify(fields))),
  });
  await app.ready();
  return { process, gateway, server: app.server };
}

/** The product's worker on each voter decides when. Its files are not written. */
function backUpState({ term, process: { clock }, onBackup, onError }: LeaderOptions): void {
  const { self, peers } = term.cluster();
  const follower = {
    view: term.view,
    readBarrier: term.readBarrier,
    cluster: term.cluster.bind(term),
    propose: term.propose.bind(term),
    proposeAsLeader: term.proposeAsLeader.bind(term),
    controlTerm: () => undefined,
  };
  const store = async (_backup: Backup, { kind }: BackupCopy): Promise<{ location: string }> => {
    if (kind === 'target') onBackup();
    return { location: kind };
  };
  const { signal } = new AbortController();
  const workers = peers.map(
    ({ id }) => new BackupWorker({ id, peer: id === self ? term : follower, clock, signal, store, onError }),
  );
  const wake = (): void => {
    for (const worker of workers) void worker.wake();
  };
  clock.soon(wake);
  term.onChanges((_index, changes) => {
    if (changes.some(({ after }) => after?.kind === 'Backup' || after?.kind === 'Volume')) clock.soon(wake);
  });
}
