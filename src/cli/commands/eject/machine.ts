// The machine on which `orion eject` runs, and on which Compose most likely continues.
//
// The command loads the images into its engine, leaves out optional devices and paths that it lacks, and joins its shared
// networks. A port that an adoption has renumbered gets its old number only on the adopted machine.

import { createReadStream, existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import type { OrionClient } from '../../../client/index.ts';
import { until } from '../../../lib/until.ts';
import { hostsIn, type KeptPort, movedPortsOf } from '../../../model/network/hosts.ts';
import type { UsedSubnet } from '../../../model/network/lan-schema.ts';
import { hostsSetting } from '../../../model/network/setting-names.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import type { Mount } from '../../../model/services/container-schema.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';
import { readUsedSubnets } from '../../../platform/engine/subnets.ts';
import type { Environment } from '../../connection/context-file.ts';
import { localNodesOf } from '../../local-nodes.ts';

type Labels = Readonly<Record<string, string>> | null;

interface Container {
  readonly Names: readonly string[];
  readonly Labels?: Labels;
}

const isOf = (services: readonly string[], { Labels }: Container): boolean =>
  services.includes(Labels?.['orion.service'] ?? Labels?.['orion.placeholder'] ?? '');

const removalMs = 15_000;

/** An engine may respond only once it has the whole image. */
const loadMs = 60 * 60_000;

/** A node provides these even if it lacks them. */
const timeFiles = new Set(['/etc/timezone', '/etc/localtime']);

/** Compose has no optional mounts and devices, so it gets those that this machine has. */
export const mountsHere = ({ mounts = [] }: ServiceSpec): readonly Mount[] =>
  mounts.filter(
    ({ source, optional }) => (optional !== true && !timeFiles.has(source)) || existsSync(source),
  );

export const devicesHere = ({ devices }: ServiceSpec): ServiceSpec['devices'] =>
  devices?.filter(({ source, optional }) => optional !== true || existsSync(source));

/** The ports of `app` that an adoption has moved. Only the node of that adoption keeps their old numbers. */
export async function movedPortsHere(client: OrionClient, app: string): Promise<readonly KeptPort[]> {
  const [settings, nodes] = await Promise.all([client.listAll('settings'), client.listAll('nodes')]);
  const hosts = hostsIn(settings.items.find(({ metadata }) => metadata.name === hostsSetting)?.spec.data);
  const local = localNodesOf(nodes.items);
  return movedPortsOf(hosts, app).map((one) =>
    local.includes(one.node) ? one : Object.assign({}, one, { keeps: false as const }),
  );
}

/** Without an engine that responds, it has nothing. */
export class LocalEngine {
  readonly #engine: Engine;

  constructor(env: Environment) {
    this.#engine = new Engine(() => engineSocket(env));
  }

  /** By name: the key under which Compose has created it. */
  async networks(): Promise<ReadonlyMap<string, string | undefined>> {
    const all = await this.#list<{ Name: string; Labels?: Labels }>('/networks');
    return new Map(all.map(({ Name, Labels }) => [Name, Labels?.['com.docker.compose.network']]));
  }

  subnets(): Promise<readonly UsedSubnet[]> {
    return readUsedSubnets(this.#engine).catch(() => []);
  }

  /** Resolves when the agent has removed the containers of `services`, or with false after a while. */
  async awaitRemoval(services: readonly string[]): Promise<boolean> {
    const areGone = async (): Promise<boolean> =>
      !(await this.#containers()).some((one) => isOf(services, one));
    return (await until(areGone, { timeoutMs: removalMs, everyMs: 250 })) === true;
  }

  #containers(): Promise<readonly Container[]> {
    return this.#list<Container>('/containers/json?all=1');
  }

  /** By name: its Compose project. Those of `services` are left out, since the ejection frees their names. */
  async containers(services: readonly string[]): Promise<ReadonlyMap<string, string | undefined>> {
    const all = (await this.#containers()).filter((one) => !isOf(services, one));
    return new Map(
      all.flatMap(({ Names, Labels }) =>
        Names.map((name) => [name.slice(1), Labels?.['com.docker.compose.project']] as const),
      ),
    );
  }

  /** Loads `file` unless the engine has the image `tag`. Returns whether it has it then. */
  async load(tag: string, file: string, signal: AbortSignal): Promise<boolean> {
    const has = (): Promise<boolean> =>
      succeeds(this.#engine.perform({ path: `/images/${encodeURIComponent(tag)}/json` }));
    if (await has()) return true;
    const data = createReadStream(file);
    const headers = { 'content-type': 'application/x-tar' };
    const request = {
      method: 'POST',
      path: '/images/load',
      data,
      headers,
      signal,
      timeoutMs: loadMs,
    } as const;
    await succeeds(this.#engine.open(request).then(text));
    data.destroy();
    return has();
  }

  #list<Item>(path: string): Promise<readonly Item[]> {
    return this.#engine.ask<readonly Item[]>({ path }).catch(() => []);
  }
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );
