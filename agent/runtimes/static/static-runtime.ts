// The runtime for static sites. They share a Node process (host.ts). Each replica still has its own process (placeholder.ts), so
// signals, logs, leases and adoption work as for any other.
//
// S1. A site with resource limits runs alone (main.ts), because a cgroup holds whole processes.
// S2. Each mounted file system has its own host, so that a disk or file server that hangs blocks only the sites on it.

import type { Socket } from 'node:net';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { mountPointOf } from '../../mounts/mount-points.ts';
import type { Entries } from '../entries.ts';
import { ProcessRuntime } from '../process/process-runtime.ts';
import type { Found, Handle, Measured, RuntimeOptions, Started, StartOptions } from '../runtime.ts';
import { HostUsage } from './host-usage.ts';
import { Host, siteNode } from './host.ts';
import { placeholderCommand } from './placeholder.ts';
import type { SiteOptions } from './responses.ts';

const runsAlone = ({ resources }: Workload): boolean => resources.limits !== undefined; // S1

const siteOf = ({ path: folder, source, static: site }: Workload): SiteOptions => ({
  folder,
  ...site,
  version: source?.digest.slice(-16),
});

const entries: Entries = {
  isInstalled: () => true,
  obstacle: () => undefined,
  command: (workload) =>
    runsAlone(workload)
      ? [...siteNode, helperPath('staticSite'), JSON.stringify(siteOf(workload))]
      : placeholderCommand,
};

export class StaticRuntime extends ProcessRuntime {
  readonly #options: RuntimeOptions;
  /** By mount point (S2). */
  readonly #hosts = new Map<string, Host>();
  readonly #usage = new HostUsage();

  constructor(options: RuntimeOptions) {
    super(options, entries);
    this.#options = options;
  }

  override start(options: StartOptions): Promise<Started> {
    if (runsAlone(options.assigned.workload)) return super.start(options);
    const onChannel = (channel: Socket): void => {
      channel.unref().on('error', () => {});
      channel.once('data', () => {
        try {
          this.#handOver(options, channel);
        } catch (error) {
          channel.end(`log the site cannot be served: ${messageOf(error)}\nexit 1\n`);
        }
      });
    };
    return super.start({ ...options, onChannel });
  }

  override async find(assigned: Assigned, handle: Handle | undefined): Promise<Found> {
    const found = await super.find(assigned, handle);
    if (found.kind === 'alive') this.#usage.load(this.#runFileOf(assigned));
    return found;
  }

  override measure(assigned: Assigned, handle: Handle): Measured | undefined {
    const own = super.measure(assigned, handle);
    return own && { ...own, ...this.#usage.measure(this.#runFileOf(assigned)) };
  }

  override release(assigned: Assigned): void {
    this.#usage.forget(this.#runFileOf(assigned));
    super.release(assigned);
  }

  #handOver({ assigned, ports }: StartOptions, channel: Socket): void {
    const { workload } = assigned;
    const port = present(ports[workload.ports[0]?.name ?? ''], 'a site has a port');
    const mountPoint = mountPointOf(workload.path);
    let host = this.#hosts.get(mountPoint);
    const { apps, user } = this.#options.machine;
    if (host?.acceptsSites !== true) this.#hosts.set(mountPoint, (host = new Host(apps?.ofSites ?? user)));
    if (host.pid === undefined) throw new Error(`cannot start ${process.execPath}`);
    this.#usage.record(this.#runFileOf(assigned), host.pid);
    host.add({ site: siteOf(workload), port }, channel);
  }

  #runFileOf({ assignmentId }: Assigned): string {
    return this.#options.runFileOf(assignmentId);
  }
}
