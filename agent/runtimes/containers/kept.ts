// Records the containers of Compose services, which outlive their assignments (C1 of container-runtime.ts).
//
// K1. A container has a *place*, which names its files, pins, addresses and mark. One assignment holds a place at a time, from its
//     start until it has ended. An index has a second place only while two of its replicas overlap.
// K2. The next assignment of the index gets the place that was freed last, with its container and its ports.
// K3. A container's labels cannot change, so they name the assignment that created it. `holderOf` has the current one.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { hash128 } from '../../../src/lib/hash.ts';
import { parseJson } from '../../../src/lib/json.ts';
import { sortedJson } from '../../../src/lib/sorted-json.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { writeWhole } from '../../files.ts';
import type { RuntimeOptions } from '../runtime.ts';
import { type ContainerBody, labelNames } from './container-body.ts';

const placeSchema = z.object({
  id: z.string(),
  service: z.string(),
  index: z.number(),
  holder: z.string().optional(),
  container: z
    .object({
      id: z.string(),
      /** See `definitionOf`. */
      definition: z.string(),
      ports: z.record(z.string(), z.number()),
    })
    .optional(),
});

const fileSchema = z.object({ format: z.literal(1), places: z.array(placeSchema) });

export type Place = Readonly<z.infer<typeof placeSchema>>;

type Options = Pick<RuntimeOptions, 'directory' | 'runFileOf'>;

export class KeptContainers {
  readonly #options: Options;
  #places: readonly Place[] | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The one that was changed last is last. A damaged file counts as empty, so the containers are replaced. */
  get all(): readonly Place[] {
    this.#places ??= fileSchema.safeParse(parseJson(readOr(this.#path))).data?.places ?? [];
    return this.#places;
  }

  find(id: string | undefined): Place | undefined {
    return this.all.find((one) => one.id === id);
  }

  heldBy(assignmentId: string): Place | undefined {
    return this.all.find(({ holder }) => holder === assignmentId);
  }

  /** K3. Undefined for a container that is not kept. */
  holderOf(container: string): string | undefined {
    return this.all.find((one) => one.container?.id === container)?.holder;
  }

  isFree({ holder }: Place): boolean {
    return holder === undefined || !fs.existsSync(this.#options.runFileOf(holder));
  }

  /** K2: the place that `take` would return, unless that is a new one. */
  nextOf({ assignmentId, service, index }: Assigned): Place | undefined {
    return (
      this.heldBy(assignmentId) ??
      this.all.findLast((one) => one.service === service && one.index === index && this.isFree(one))
    );
  }

  take(assigned: Assigned): void {
    const { assignmentId: holder, service, index } = assigned;
    const place = this.nextOf(assigned) ?? { id: `${holder}.kept`, service, index };
    if (this.heldBy(holder) === undefined) this.#put({ ...place, holder });
  }

  record(id: string, container: NonNullable<Place['container']>): void {
    const place = this.find(id);
    if (place !== undefined) this.#put({ ...place, container });
  }

  release({ holder: _holder, ...place }: Place): void {
    this.#put(place);
  }

  forget(id: string): void {
    this.#save(this.all.filter((one) => one.id !== id));
  }

  #put(place: Place): void {
    this.#save([...this.all.filter(({ id }) => id !== place.id), place]);
  }

  #save(places: readonly Place[]): void {
    this.#places = places;
    try {
      writeWhole(this.#path, { format: 1, places });
    } catch {
      // The disk is full. The next change writes all of them.
    }
  }

  get #path(): string {
    return join(this.#options.directory, 'kept-containers.json');
  }
}

/**
 * A digest of what a container is created from. It leaves out what differs between two starts of the same definition: the fence and the
 * label of the assignment, the agent's own ulimits, and the names and URLs that depend on the state of this node.
 */
export function definitionOf({ workload, secrets = {}, urls }: Assigned, body: ContainerBody): string {
  const { [labelNames.assignment]: _assignment, ...Labels } = body.Labels;
  const {
    Ulimits: _ulimits,
    ExtraHosts: _hosts,
    ...HostConfig
  } = body['HostConfig'] as Record<string, unknown>;
  const Env = body.Env.filter((pair) => !/^ORION_(FENCE=|URL_)/.test(pair)).toSorted();
  const versions = Object.fromEntries(Object.entries(secrets).map(([name, { version }]) => [name, version]));
  return hash128(sortedJson([workload, versions, urls ?? {}, { ...body, Labels, HostConfig, Env }]) ?? '');
}
