// Routes the addresses of services through the app's own network, for a container that has also joined a network of the engine.
//
// Podman, and Docker before 28, may give that network the default route. The node then refuses the client under strict isolation, and
// also if that bridge has a custom name (R3 of rules.ts). Other containers get no route, which could break their open connections.
// The route is looked up each time, because Podman loses it when it restores its rules after a flush of the firewall.

import { messageOf } from '../../../src/lib/errors.ts';
import { routedRange } from '../../../src/model/network/service-address.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { run } from '../../../src/platform/process/run.ts';
import type { ModuleHost } from '../../module.ts';
import { networkNameOf, networksOf } from '../../runtimes/containers/app-bridges.ts';
import { inNetworkOf } from '../namespace.ts';
import { toolOptions } from '../tools.ts';
import { Updater } from '../updater.ts';

type Host = Pick<ModuleHost, 'agentId' | 'runtimes' | 'names' | 'supervisor' | 'log'>;

/** The kernel writes the destination, `routedRange`, in its own byte order. */
const hasRoute = (pid: number): boolean =>
  /^\S+\t(000000F7|F7000000)\t/m.test(readOr(`/proc/${pid}/net/route`));

export class ServiceRoutes {
  readonly #host: Host;
  readonly #isStrict: () => boolean;
  readonly #updater = new Updater(() => this.#update());
  /** The processes of the containers for which it has failed. */
  #failed = new Set<string>();

  constructor(host: Host, isStrict: () => boolean) {
    this.#host = host;
    this.#isStrict = isStrict;
  }

  update(): void {
    this.#updater.request();
  }

  async #update(): Promise<void> {
    const { agentId, runtimes, names, supervisor, log } = this.#host;
    const { networks, addresses } = runtimes.container;
    const failed = new Set<string>();
    for (const { assigned, process } of supervisor().running) {
      const { service, workload, attachment } = assigned;
      const needsRoute = this.#isStrict()
        ? networks.joinsAny(service)
        : names?.isRouted === true && networks.joinsCustomBridge(service);
      if (workload.app === undefined || !needsRoute) continue;
      if (hasRoute(process.pid) || runtimes.container.isRewired(assigned)) continue;
      const gateway = addresses.book.find(
        networkNameOf(agentId, networksOf(workload.app, attachment)[0]),
      )?.gateway;
      if (gateway === undefined) continue;
      const key = `${process.pid} ${process.startTime}`;
      await inNetworkOf(process, ({ prefix, descriptors }) =>
        run([...prefix, 'ip', 'route', 'replace', routedRange, 'via', gateway], {
          ...toolOptions(),
          descriptors,
        }),
      ).catch((error: unknown) => {
        failed.add(key);
        if (!this.#failed.has(key))
          log({ service, error: messageOf(error) }, 'cannot route a container to the services');
      });
    }
    this.#failed = failed;
  }
}
