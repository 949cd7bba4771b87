// The objects and stats from the watch, from which all views are rendered.
//
// W1. Lists and changes may overlap, so an older message never replaces an object or restores a deleted one.
// W2. Stats are kept in rings, so memory grows only with the cluster, not with time.
// W3. The live status (live-status.ts) comes from polls. It outlasts changes from the watch, but not a volume's epoch.

import { isKind, type ObjectKind, objectKinds } from '../../model/kinds.ts';
import type { Assignment, ObjectOf, OrionObject, Run } from '../../model/objects.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import type { Restriction, Restrictions } from '../../protocol/api/restrictions.ts';
import type { Stats } from '../../protocol/api/watch.ts';
import type { Summaries } from '../federation/summary-feed.ts';
import { type Polled, withLiveStatus } from './live-status.ts';
import type { Change } from './messages.ts';
import { Plans } from './plans.ts';
import type { KindName, Listed, Ref } from './refs.ts';
import { Ring } from './ring.ts';
import { UsageStats } from './usage.ts';

/** The utilisation of a node, from 0 to 1, sampled once a second. */
export interface Load {
  readonly cpu: Ring<number>;
  readonly memory: Ring<number>;
}

type Objects = { readonly [Kind in ObjectKind]: Map<string, ObjectOf[Kind]> };

/** Seconds of samples to keep: more than a wide terminal shows. */
const loadsMax = 240;

export class World {
  /** By kind, then by name. */
  readonly objects: Objects = Object.fromEntries(objectKinds.map((kind) => [kind, new Map()])) as Objects;
  readonly services = this.objects.Service;
  readonly nodes = this.objects.Node;
  readonly assignments = this.objects.Assignment;
  readonly settings = this.objects.Setting;
  readonly events = this.objects.Event;
  readonly #ofService = new Map<string, Set<string>>();
  readonly #ofNode = new Map<string, Set<string>>();
  readonly #ofJob = new Map<string, Set<string>>();
  /** Undefined after a change. */
  #sorted: readonly Assignment[] | undefined;
  readonly #loads = new Map<string, Load>();
  readonly total: Load = { cpu: new Ring(loadsMax), memory: new Ring(loadsMax) };
  readonly plans = new Plans();
  readonly usage = new UsageStats();
  /** Of all clusters, while the terminal UI shows them. */
  summaries: Summaries;
  stats: Stats | undefined;
  /** By `KIND/NAME`. Undefined until a peer has been asked. */
  restrictions: ReadonlyMap<string, Restriction> | undefined;
  /** The name of the user's token. */
  user: string | undefined;
  /** The leader's view, or the connected peer's while it has no contact with a leader. */
  cluster: ClusterView | undefined;
  /** The log index that the objects reflect. */
  version = 0;
  /** True once the objects have been listed. */
  listed = false;
  /** When the live status of the volumes was read, by the wall clock. */
  volumesReadMs = 0;

  /** Replaces all objects. */
  reset(items: readonly OrionObject[], version: number): void {
    for (const kind of objectKinds) this.objects[kind].clear();
    this.#ofService.clear();
    this.#ofNode.clear();
    this.#ofJob.clear();
    this.#sorted = undefined;
    for (const item of items) this.#put(item);
    this.version = version;
    this.listed = true;
  }

  /** The changes of one log index. */
  apply(changes: readonly Change[], version: number): void {
    if (version <= this.version) return; // W1
    this.version = version;
    for (const { type, object } of changes) {
      if (type === 'DELETED') this.#remove(object);
      else this.#put(withLiveStatus(object, this.objects[object.kind].get(object.metadata.name)));
    }
  }

  /** Takes the live status from a poll (W3). */
  refreshLiveStatus(polled: readonly Polled[], wallMs: number): void {
    for (const one of polled) {
      if (one.kind === 'Volume') this.volumesReadMs = wallMs;
      const known = this.objects[one.kind].get(one.metadata.name);
      if (known !== undefined) this.#put(withLiveStatus(known, one));
    }
  }

  /** Without a response, the last one stays. */
  restrict(response: Restrictions | undefined): void {
    this.restrictions ??= new Map();
    if (response === undefined) return;
    this.restrictions = new Map(response.items.map((one) => [`${one.kind}/${one.name}`, one]));
    this.user = response.name;
  }

  measure(stats: Stats): void {
    this.stats = stats;
    this.cluster = stats.cluster;
    let [cpu, memory, cpuAll, memoryAll] = [0, 0, 0, 0];
    for (const [name, metrics] of Object.entries(stats.nodes)) {
      const capacity = this.nodes.get(name)?.status.capacity;
      if (capacity === undefined) continue;
      const load = this.load(name);
      load.cpu.push(shareOf(metrics.cpu, capacity.cpu));
      load.memory.push(shareOf(metrics.memory, capacity.memory));
      cpu += metrics.cpu;
      memory += metrics.memory;
      cpuAll += capacity.cpu;
      memoryAll += capacity.memory;
    }
    this.total.cpu.push(shareOf(cpu, cpuAll));
    this.total.memory.push(shareOf(memory, memoryAll));
    for (const name of this.#loads.keys()) if (!this.nodes.has(name)) this.#loads.delete(name); // W2
  }

  load(node: string): Load {
    const known = this.#loads.get(node);
    if (known !== undefined) return known;
    const load: Load = { cpu: new Ring(loadsMax), memory: new Ring(loadsMax) };
    this.#loads.set(node, load);
    return load;
  }

  hasReplicas(service: string): boolean {
    return this.#ofService.has(service);
  }

  /** By replica index, the newest revision first. */
  assignmentsOfService(service: string): readonly Assignment[] {
    return this.#assignments(this.#ofService.get(service)).sort(
      (a, b) => a.spec.index - b.spec.index || b.spec.revision - a.spec.revision,
    );
  }

  /** All of them, by service, then as above. */
  get sortedAssignments(): readonly Assignment[] {
    this.#sorted ??= [...this.#ofService.keys()].sort().flatMap((name) => this.assignmentsOfService(name));
    return this.#sorted;
  }

  assignmentsOfNode(node: string): readonly Assignment[] {
    return this.#assignments(this.#ofNode.get(node)).sort((a, b) =>
      replicaName(a) < replicaName(b) ? -1 : 1,
    );
  }

  /** The newest first. */
  runsOfJob(job: string): readonly Run[] {
    const runs = [...(this.#ofJob.get(job) ?? [])].flatMap((name) => this.objects.Run.get(name) ?? []);
    return runs.sort((a, b) => b.spec.number - a.spec.number);
  }

  #assignments(names: ReadonlySet<string> | undefined): Assignment[] {
    return [...(names ?? [])].flatMap((name) => this.assignments.get(name) ?? []);
  }

  #put(object: OrionObject): void {
    const { name } = object.metadata;
    (this.objects[object.kind] as Map<string, OrionObject>).set(name, object);
    if (object.kind === 'Run') addTo(this.#ofJob, object.spec.job, name);
    if (object.kind !== 'Assignment') return;
    this.#sorted = undefined;
    addTo(this.#ofService, object.spec.service, name);
    addTo(this.#ofNode, object.spec.node, name);
  }

  #remove(object: OrionObject): void {
    const { name } = object.metadata;
    this.objects[object.kind].delete(name);
    if (object.kind === 'Run') removeFrom(this.#ofJob, object.spec.job, name);
    if (object.kind !== 'Assignment') return;
    this.#sorted = undefined;
    removeFrom(this.#ofService, object.spec.service, name);
    removeFrom(this.#ofNode, object.spec.node, name);
  }
}

/** Undefined for a deleted object, a peer or a revision. */
export function objectOf(world: World, ref: Ref): OrionObject | undefined {
  return isKind(ref.kind) ? world.objects[ref.kind].get(ref.name) : undefined;
}

/** Like {@link objectOf}, but also finds peers. */
export const itemOf = (world: World, ref: Ref): Listed | undefined =>
  ref.kind === 'Peer' ? world.cluster?.peers.find(({ id }) => id === ref.name) : objectOf(world, ref);

export const itemsOf = (world: World, kind: KindName): readonly Listed[] =>
  kind === 'Peer' ? (world.cluster?.peers ?? []) : [...world.objects[kind].values()];

/** The name that users know: `hello/0`. */
export const replicaName = ({ spec }: Assignment): string => `${spec.service}/${spec.index}`;

const shareOf = (part: number, whole: number): number => (whole <= 0 ? 0 : part / whole);

function addTo(index: Map<string, Set<string>>, key: string, name: string): void {
  const names = index.get(key);
  if (names === undefined) index.set(key, new Set([name]));
  else names.add(name);
}

function removeFrom(index: Map<string, Set<string>>, key: string, name: string): void {
  const names = index.get(key);
  names?.delete(name);
  if (names?.size === 0) index.delete(key);
}
