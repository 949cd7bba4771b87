// Routes the addresses of services through the segment of a container that has also joined a network of the engine.
//
// Podman, and Docker before 28, may give that network the default route. The node would then not know the client, and refuse it.

import { messageOf } from '../../../src/lib/errors.ts';
import { routedRange } from '../../../src/model/network/service-address.ts';
import { run } from '../../../src/platform/process/run.ts';
import type { ModuleHost } from '../../module.ts';
import { networkNameOf, networksOf } from '../../runtimes/containers/app-bridges.ts';
import { inNetworkOf } from '../namespace.ts';
import { toolOptions } from '../tools.ts';
import { Updater } from '../updater.ts';

type Host = Pick<ModuleHost, 'agentId' | 'runtimes' | 'supervisor' | 'log'>;

export class ServiceRoutes {
  readonly #host: Host;
  readonly #updater = new Updater(() => this.#update());
  /** The processes of the containers that have had their turn. */
  #done = new Set<string>();

  constructor(host: Host) {
    this.#host = host;
  }

  update(): void {
    this.#updater.request();
  }

  async #update(): Promise<void> {
    const { agentId, runtimes, supervisor, log } = this.#host;
    const { networks, addresses } = runtimes.container;
    const done = new Set<string>();
    for (const { assigned, process } of supervisor().running) {
      const { service, workload, attachment } = assigned;
      if (workload.app === undefined || !networks.joinsAny(service)) continue;
      const gateway = addresses.book.find(
        networkNameOf(agentId, networksOf(workload.app, attachment)[0]),
      )?.gateway;
      if (gateway === undefined) continue;
      const key = `${process.pid} ${process.startTime}`;
      done.add(key);
      if (this.#done.has(key)) continue;
      await inNetworkOf(process, ({ prefix, descriptors }) =>
        run([...prefix, 'ip', 'route', 'replace', routedRange, 'via', gateway], {
          ...toolOptions(),
          descriptors,
        }),
      ).catch((error: unknown) =>
        log({ service, error: messageOf(error) }, 'cannot route a container to the services'),
      );
    }
    this.#done = done;
  }
}
