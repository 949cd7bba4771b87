// Keeps the rules of rules.ts loaded in the network namespaces of the containers of apps. They stay while no agent runs.
//
// Why not remove a container from the engine's DNS: engines change the names of a container only by disconnecting it, and that would not
// help a client that has already resolved the name. Why not rules on the node: it sees the packets on a bridge only with br_netfilter.

import { messageOf } from '../../../src/lib/errors.ts';
import { run } from '../../../src/platform/process/run.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { Lifecycle } from '../../lifecycle.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import type { Status } from '../../replicas/status.ts';
import { hasOwnNetwork } from '../../runtimes/containers/container-network.ts';
import type { Handle } from '../../runtimes/runtime.ts';
import { inNetworkOf } from '../namespace.ts';
import { toolOptions } from '../tools.ts';
import { Updater } from '../updater.ts';
import { type Condition, redirectionOf, type Rules, rulesFor } from './rules.ts';

type Host = Pick<ModuleHost, 'runtimes' | 'supervisor' | 'log'>;

export class Redirects implements Lifecycle {
  readonly #host: Host;
  readonly #updater = new Updater(() => this.#update());
  /** The script that each container has, by its process. */
  #loaded = new Map<string, string>();
  /** Until all replicas are adopted, a ready one could be taken for missing. */
  #isActive = false;
  #problem: string | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(host: Host) {
    this.#host = host;
    host.runtimes.container.addresses.onChange = () => {
      this.#updater.request();
      return this.#updater.done;
    };
  }

  start(): void {
    this.#isActive = true;
    this.#updater.request();
  }

  onStatus(_status: Status, assigned: Assigned | undefined): void {
    if (assigned !== undefined && isOnAppNetwork(assigned)) this.#updater.request();
  }

  close(): void {
    this.#isActive = false;
    clearTimeout(this.#retry);
  }

  async #update(): Promise<void> {
    if (!this.#isActive) return;
    const { runtimes, supervisor, log } = this.#host;
    const containers = supervisor().running.filter(({ assigned }) => isOnAppNetwork(assigned));
    if (containers.length === 0) return;
    const conditions = new Map(supervisor().statuses.flatMap(conditionOf));
    const redirections = runtimes.container.addresses.book.networks.map((one) =>
      redirectionOf(one, conditions),
    );
    const loaded = new Map<string, string>();
    let problem: string | undefined;
    for (const { assigned, process } of containers) {
      const key = `${process.pid} ${process.startTime}`;
      const before = this.#loaded.get(key);
      const rules = rulesFor(assigned.assignmentId, redirections, before !== undefined);
      if (rules === undefined) continue;
      try {
        if (rules.script !== before) await load(process, rules);
        loaded.set(key, rules.script);
      } catch (error) {
        loaded.set(key, '');
        problem = messageOf(error);
      }
    }
    this.#loaded = loaded;
    if (problem !== undefined && this.#problem === undefined)
      log(
        { error: problem },
        'cannot redirect connections to ready containers; that needs nftables, and root or a rootless engine',
      );
    this.#problem = problem;
    clearTimeout(this.#retry);
    if (problem !== undefined)
      this.#retry = setTimeout(() => this.#updater.request(), agentLimits.namesVerifyMs).unref();
  }
}

const isOnAppNetwork = ({ workload }: Assigned): boolean =>
  workload.runtime === 'container' && workload.app !== undefined && hasOwnNetwork(workload);

function conditionOf({ assignmentId, state, ready, pid }: Status): readonly (readonly [string, Condition])[] {
  if (pid === undefined) return [];
  if (state === 'running' && ready !== false) return [[assignmentId, 'ready']];
  return [[assignmentId, state === 'stopping' ? 'stopping' : 'unready']];
}

async function load(handle: Handle, { script, forwards }: Rules): Promise<void> {
  const shell = `${forwards ? 'echo 1 > /proc/sys/net/ipv4/ip_forward && ' : ''}exec nft -f -`;
  await inNetworkOf(handle, ({ prefix, descriptors }) =>
    run([...prefix, 'sh', '-c', shell], { ...toolOptions(), descriptors, input: script }),
  );
}
