// The modules of the agent, with what each needs from the others.

import type { Members } from '../src/platform/pki/members.ts';
import { Builds } from './builds/builds.ts';
import { checksModule } from './checks/module.ts';
import { gitModule } from './git/module.ts';
import { Hooks } from './hooks/hooks.ts';
import { imageModule } from './images/module.ts';
import type { Lifecycle } from './lifecycle.ts';
import { namedFileModule } from './llm/module.ts';
import { LogStreams } from './logs/streams.ts';
import type { ModuleHost } from './module.ts';
import { mountModule } from './mounts/module.ts';
import { DataPaths } from './network/data-path/data-paths.ts';
import { Network, type NetworkOptions } from './network/network.ts';
import { Redirects } from './network/redirects/redirects.ts';
import { Otel } from './otel/otel.ts';
import { pathModule } from './paths/module.ts';
import { IsolationReports } from './replicas/isolation-reports.ts';
import { leaseModule } from './replicas/lease-module.ts';
import { maskedLogModule } from './secrets/module.ts';
import { Sources } from './sources/sources.ts';
import { Tunnels } from './tunnels/tunnels.ts';
import { updateModule } from './updates/module.ts';
import { upgradeModule } from './upgrades/module.ts';
import { UsageMeter } from './usage/meter.ts';
import { Handover } from './users/handover.ts';
import { volumeBackupModule } from './volume-backups/module.ts';
import { conversionModule } from './volumes/conversion/module.ts';
import { volumeFilesModule } from './volumes/files/module.ts';
import { volumeHistoryModule } from './volumes/history/module.ts';
import { VolumeReconciler } from './volumes/orders/reconciler.ts';
import { Pausing } from './volumes/pausing/pausing.ts';
import { imagesOfKeptData } from './volumes/versions/kept-images.ts';
import { versionModule } from './volumes/versions/module.ts';
import { Volumes } from './volumes/volumes.ts';

/** What the modules need from the core, beyond their host. */
type CoreNeeds = Pick<NetworkOptions, 'proxyPorts' | 'onCertificateNeeded'>;

/** The lifecycles, and the parts that the core and the steps of replicas use by name. */
export type Modules = ReturnType<typeof createModules>;

export function createModules(host: ModuleHost, core: CoreNeeds) {
  const members = (): Members | undefined => network.members;
  // First, since it thaws what an earlier agent left frozen, and others kill what that agent left running.
  const pausing = new Pausing({
    ...host,
    running: () => host.supervisor().running,
    placeOf: (assignmentId) => host.runtimes.container.placeOf(assignmentId),
  });
  const hooks = new Hooks({ ...host, pausing });
  const handover = host.machine.apps && new Handover(host, host.machine.apps);
  const sources = new Sources(host, handover);
  const tunnels: Tunnels = new Tunnels({
    ...host,
    pausing,
    openGateway: () => network.openGateway(),
    copyInVolume: async (...copy) => (await volumeFiles()).copy(...copy),
  });
  const reconciler: VolumeReconciler = new VolumeReconciler({
    ...host,
    pausing,
    members,
    isUsed: (name) => volumes.isUsed(name),
    isDeleted: (uid) => volumes.isDeleted(uid),
    onPlace: () => volumes.onPlace(),
  });
  const volumes = new Volumes({ ...host, reconciler, handover });
  const backups = volumeBackupModule(host, { reconciler, sources });
  const keeper = volumeHistoryModule(host, { reconciler, tunnels });
  const volumeFiles = volumeFilesModule(host, { reconciler, tunnels });
  const versions = versionModule(host, { reconciler });
  const builds = new Builds(host);
  const files = namedFileModule(host, { members, tunnels });
  const otel = new Otel({ ...host, onChange: () => network.onOtelChange() });
  const logs = new LogStreams({
    ...host,
    onPolled: () => {
      const exported = otel.running?.replicas;
      exported?.pump();
      return exported !== undefined;
    },
  });
  const network: Network = new Network({
    ...host,
    ...core,
    otel,
    onAccessLog: (service, lines) => logs.accessLogs.append(service, lines),
    onMembers: () => {
      reconciler.onChange();
      files.onMembers();
    },
  });
  const maskedLogs = maskedLogModule(host);
  const git = gitModule(host);
  const isolations = new IsolationReports(host);
  conversionModule(host, { reconciler });
  checksModule(host);
  leaseModule(host);
  pathModule(host);
  updateModule(host, { reconciler, keeper, sources });
  upgradeModule(host);

  const lifecycles: readonly Lifecycle[] = [
    otel,
    logs,
    // Before the volumes, so that the proxy hears of a replica before their review reads the disk.
    network,
    network.address,
    network.keptAddresses,
    new Redirects(host),
    new DataPaths({ ...host, onRuleset: (ruleset) => network.kernel?.onRuleset(ruleset) }),
    isolations,
    tunnels,
    hooks,
    sources,
    builds,
    files,
    mountModule(host),
    imageModule(host, { tunnels, keptImages: () => imagesOfKeptData(reconciler) }),
    new UsageMeter({ ...host, reconciler }),
    backups,
    volumes,
    // These two close first: the copier ends, and then paused programs continue.
    pausing,
    reconciler,
  ];
  const forSteps = { pausing, hooks, sources, builds, files, volumes, keeper, versions, handover };
  return { lifecycles, ...forSteps, reconciler, network, otel, maskedLogs, git, isolations };
}
