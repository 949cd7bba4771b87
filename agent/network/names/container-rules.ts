// Loads nftables rules and routes into the networks of containers that run, once for each start and change.

import type { Engine } from '../../../src/platform/engine/engine.ts';
import { run, tryRun } from '../../../src/platform/process/run.ts';
import type { Listed } from '../../runtimes/containers/container-list.ts';
import { identify, isAlive } from '../../runtimes/process/process-table.ts';
import type { Handle } from '../../runtimes/runtime.ts';
import { inNetworkOf } from '../namespace.ts';
import { toolOptions } from '../tools.ts';

type Networks = Readonly<
  Record<string, { readonly IPAddress?: string; readonly Gateway?: string } | undefined>
>;

export interface Running {
  readonly process: Handle;
  readonly networks: Networks;
  /** What it has got. */
  loaded?: string;
}

export const networksIn = ({ NetworkSettings }: Pick<Listed, 'NetworkSettings'>): Networks =>
  (NetworkSettings?.Networks ?? {}) as Networks;

export class ContainerRules {
  readonly #engine: Engine;
  /** By the id of its container. */
  readonly #running = new Map<string, Running>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Undefined if it does not run. `hasChanged`: its networks may have. */
  async inspect(container: string, hasChanged = false): Promise<Running | undefined> {
    const known = this.#running.get(container);
    if (known !== undefined && !hasChanged && isAlive(known.process)) return known;
    for (const [id, { process }] of this.#running) if (!isAlive(process)) this.#running.delete(id);
    const inspected = await this.#engine.ask<
      Pick<Listed, 'NetworkSettings'> & { readonly State: { readonly Pid: number } }
    >({ path: `/containers/${container}/json` });
    const process = inspected.State.Pid === 0 ? undefined : identify(inspected.State.Pid);
    if (process !== undefined) this.#running.set(container, { process, networks: networksIn(inspected) });
    return process && this.#running.get(container);
  }

  /** `body`: of a table of the family `ip`. `routes`: commands of ip(8), which fail for a rule that an earlier agent has added. */
  async load(running: Running, body: string, routes: readonly string[]): Promise<void> {
    const input = `table ip orion\ndelete table ip orion\ntable ip orion {${body}\n}\n`;
    const batch = routes.map((line) => `${line}\n`).join('');
    if (running.loaded === input + batch) return;
    await inNetworkOf(running.process, async ({ prefix, descriptors }) => {
      const options = { ...toolOptions(), descriptors };
      if (batch !== '')
        await tryRun([...prefix, 'ip', '-force', '-batch', '-'], { ...options, input: batch });
      await run([...prefix, 'nft', '-f', '-'], { ...options, input });
    });
    running.loaded = input + batch;
  }
}
