// The modules of the agent, with what each needs from the others.

import type { Members } from '../src/platform/pki/members.ts';
import { addressModule } from './address/module.ts';
import { buildModule } from './builds/module.ts';
import { checksModule } from './checks/module.ts';
import { gitModule } from './git/module.ts';
import { hookModule } from './hooks/module.ts';
import { imageModule } from './images/module.ts';
import type { Lifecycle } from './lifecycle.ts';
import { namedFileModule } from './llm/module.ts';
import { logModule } from './logs/module.ts';
import type { ModuleHost } from './module.ts';
import { networkModule } from './network/module.ts';
import type { ProxyPorts } from './network/ports.ts';
import { otelModule } from './otel/module.ts';
import { maskedLogModule } from './secrets/module.ts';
import { sourceModule } from './sources/module.ts';
import { tunnelModule } from './tunnels/module.ts';
import { upgradeModule } from './upgrades/module.ts';
import { usageModule } from './usage/module.ts';
import { volumeBackupModule } from './volume-backups/module.ts';
import { volumeHistoryModule } from './volumes/history/module.ts';
import { volumeModule } from './volumes/module.ts';
import { pausingModule } from './volumes/pausing/module.ts';

/** What the modules need from the core, beyond their host. */
interface CoreNeeds {
  readonly proxyPorts: Partial<ProxyPorts>;
  readonly onCertificateNeeded: () => void;
}

/** The lifecycles, and the parts that the core and the steps of replicas use by name. */
export type Modules = ReturnType<typeof createModules>;

export function createModules(host: ModuleHost, core: CoreNeeds) {
  const members = (): Members | undefined => network.members;
  // First, since it thaws what an earlier agent left frozen, and others kill what that agent left running.
  const pausing = pausingModule(host);
  const hooks = hookModule(host, { pausing });
  const sources = sourceModule(host);
  const tunnels = tunnelModule(host, { pausing, openGateway: () => network.openGateway() });
  const volumeParts = volumeModule(host, { pausing, members });
  const { reconciler, volumes } = volumeParts;
  const backups = volumeBackupModule(host, { reconciler, sources });
  const keeper = volumeHistoryModule(host, { reconciler, tunnels });
  const builds = buildModule(host);
  const files = namedFileModule(host, { members, tunnels });
  const otel = otelModule(host, { onChange: () => network.onOtelChange() });
  const logs = logModule(host, { onPolled: () => otel.running?.replicas?.pump() });
  const network = networkModule(host, {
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
  checksModule(host);
  upgradeModule(host);

  const lifecycles: readonly Lifecycle[] = [
    otel,
    logs,
    // Before the volumes, so that the proxy hears of a replica before their review reads the disk.
    network,
    addressModule(host, network.address),
    tunnels,
    hooks,
    sources,
    builds,
    files,
    imageModule(host),
    usageModule(host, { reconciler }),
    backups,
    // These two close first: the copier ends, and then paused programs continue.
    pausing,
    volumeParts,
  ];
  const forSteps = { pausing, hooks, sources, builds, files, volumes, keeper };
  return { lifecycles, ...forSteps, reconciler, network, otel, maskedLogs, git };
}
