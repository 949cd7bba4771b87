// Builds the whole API over stubs, with the routes of every feature. A test passes the parts that it uses.

import { addressRoutes } from '../../src/features/address/routes.ts';
import { alertRoutes } from '../../src/features/alerts/routes.ts';
import { ejectionRoutes } from '../../src/features/app-actions/ejection.ts';
import { appActionRoutes } from '../../src/features/app-actions/routes.ts';
import { imageFinder } from '../../src/features/apps/control/local-images.ts';
import { appPorts, appRoutes } from '../../src/features/apps/routes.ts';
import { archiveRoutes } from '../../src/features/archives/routes.ts';
import { assistantRoutes } from '../../src/features/assistant/routes.ts';
import { certificateRoutes } from '../../src/features/certificates/routes.ts';
import { channelRoutes } from '../../src/features/channels/routes.ts';
import { type FederationParts, federationRoutes } from '../../src/features/federation/routes.ts';
import { gitRoutes } from '../../src/features/git/routes.ts';
import { imageRoutes } from '../../src/features/images/routes.ts';
import { llmRoutes } from '../../src/features/llm/routes.ts';
import { metricsRoutes } from '../../src/features/metrics/routes.ts';
import { oidcRoutes } from '../../src/features/oidc/routes.ts';
import { placeRoutes } from '../../src/features/places/routes.ts';
import { planRoutes } from '../../src/features/plans/routes.ts';
import { pluginRoutes } from '../../src/features/plugins/routes.ts';
import { queueRoutes } from '../../src/features/queues/routes.ts';
import { rebalanceRoutes } from '../../src/features/rebalance/routes.ts';
import { recoverySheetRoutes } from '../../src/features/recovery-sheet/routes.ts';
import { rehearsalRoutes } from '../../src/features/rehearsals/routes.ts';
import { installRoutes } from '../../src/features/releases/install-routes.ts';
import { releaseRoutes } from '../../src/features/releases/routes.ts';
import { stateBackupRoutes } from '../../src/features/state-backups/routes.ts';
import { coversLaterVolumes } from '../../src/features/state-backups/schedule.ts';
import { takeoverRoutes } from '../../src/features/takeovers/routes.ts';
import { updateRoutes } from '../../src/features/updates/routes.ts';
import { upgradeRoutes } from '../../src/features/upgrades/routes.ts';
import { backupRoutes } from '../../src/features/volume-backups/routes.ts';
import { VolumeStates } from '../../src/features/volumes/control/states.ts';
import { volumePorts } from '../../src/features/volumes/feature.ts';
import type { FileParts } from '../../src/features/volumes/file-streams.ts';
import type { HistoryParts } from '../../src/features/volumes/history-routes.ts';
import { volumeRoutes } from '../../src/features/volumes/routes.ts';
import { webhookRoutes } from '../../src/features/webhooks/routes.ts';
import { systemClock } from '../../src/lib/clock.ts';
import type { Archives } from '../../src/protocol/api/archives.ts';
import { type Api, type ApiOptions, buildApi } from '../../src/server/api/api.ts';
import { createBodies } from '../../src/server/api/bodies.ts';
import type { CallerFacts } from '../../src/server/api/callers.ts';
import type { Handler } from '../../src/server/api/handle.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { noAgents } from '../dispatcher/fake-agents.ts';
import { noArchives } from './no-archives.ts';
import { noPlan } from './no-plan.ts';
import { noUsage } from './no-usage.ts';
import { noLocking, openRegistrar } from './open-registrar.ts';

export interface TestApiOptions extends Partial<ApiOptions>, Partial<Pick<HistoryParts, 'states'>> {
  readonly backups?: Pick<HistoryParts['backups'], 'list'> & Partial<HistoryParts['backups']>;
  readonly agents?: Partial<HistoryParts['agents']>;
  readonly controlPlane: ApiOptions['controlPlane'];
  readonly archives?: Archives;
  readonly streams?: FileParts['tunnels'];
  readonly federation?: Omit<FederationParts, 'clock'>;
}

/** The access of an insecure cluster. */
export const everyone: CallerFacts = {
  isLocked: () => false,
  verifyToken: () => Promise.resolve(undefined),
  machineOf: () => undefined,
  tokenSigner: () => undefined,
};

const unused = (): never => {
  throw new Error('this test has no such part');
};

/** The handler of a test replaces that of a feature. */
const oneForEachRoute = (handlers: readonly Handler[]): readonly Handler[] =>
  handlers.filter(
    ({ kind, route }, at) => at === handlers.findLastIndex((one) => one.kind === kind && one.route === route),
  );

export function buildTestApi(options: TestApiOptions): Api {
  const {
    controlPlane,
    clock = systemClock,
    archives = noArchives,
    states = new VolumeStates(clock),
  } = options;
  const { backups = { list: async () => [] }, agents = noAgents } = options;
  const { federation = { memberLinks: unused, secret: () => undefined } } = options;
  const appParts = {
    view: controlPlane.view,
    states,
    memory: options.planner?.memory,
    findImages: imageFinder(controlPlane.view, async () => undefined),
    spareBytesOf: () => undefined,
  };
  const ports = {
    archives,
    lastPoll: () => undefined,
    coversLaterVolumes,
    ...volumePorts(appParts),
    ...appPorts(appParts),
  };
  const tunnels = { find: unused, open: unused, assertReachable: unused, attach: unused, openStream: unused };
  return buildApi({
    routeTable,
    access: everyone,
    ports,
    tunnels,
    bodies: createBodies(),
    metrics: { contentType: 'text/plain', text: async () => '', onRequest: () => {} },
    logs: { open: () => () => {} },
    planner: noPlan,
    usage: noUsage,
    registrar: openRegistrar,
    locking: noLocking,
    securityToPeers: () => undefined,
    allowedHosts: [],
    log: () => {},
    ...options,
    handlers: oneForEachRoute([
      ...addressRoutes({ probe: unused, linksOf: unused }),
      ...appActionRoutes,
      ...ejectionRoutes({ tunnels, onEvent: () => {} }),
      ...updateRoutes({ check: unused, lookUp: unused }, states, { respond: unused }),
      ...recoverySheetRoutes('test'),
      ...rehearsalRoutes,
      ...alertRoutes,
      ...appRoutes(appParts),
      ...archiveRoutes(archives),
      ...assistantRoutes(unused, clock),
      ...backupRoutes({ replacementOf: unused, test: unused }),
      ...certificateRoutes(clock),
      ...channelRoutes(unused),
      ...federationRoutes({ ...federation, clock }),
      ...gitRoutes({ polls: { wake: unused, sync: unused }, planner: { plan: unused } }),
      ...imageRoutes(() => ports),
      ...llmRoutes({ chooseReceiver: unused }, tunnels),
      ...metricsRoutes({ clusterMetrics: () => '', openPort: unused }, clock),
      ...oidcRoutes({ openSecret: unused, lookup: unused }),
      ...placeRoutes(states),
      ...planRoutes(appParts),
      ...pluginRoutes,
      ...rebalanceRoutes,
      ...queueRoutes(controlPlane, clock),
      ...releaseRoutes(() => ports),
      ...installRoutes(() => ports),
      ...stateBackupRoutes(),
      ...takeoverRoutes({ consider: unused, reply: unused, prevail: unused }),
      ...upgradeRoutes(noAgents),
      ...volumeRoutes({
        states,
        backups: { existingTargets: () => ['nas'], repositoryFor: unused, ...backups },
        agents: agents as typeof noAgents,
        tunnels: { ...tunnels, ...options.streams },
        onEvent: () => {},
        clock,
        spareBytesOf: () => undefined,
      }),
      ...webhookRoutes({ openSecret: () => undefined, clock }),
      ...(options.handlers ?? []),
    ]),
  });
}
