// Foresees what the cluster will say of an app after its adoption: which data gets a copy, and whether another machine can run it. Pure.

import type { ServiceDraft } from '../../../importing/draft.ts';
import type { Neighbours } from '../../../importing/other-users.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import type { Lan } from '../../../model/network/lan-schema.ts';
import type { Firewall } from '../../../model/network/port-facts-schema.ts';
import { requiredPaths } from '../../../model/scheduling/paths.ts';
import type { Mount } from '../../../model/services/container-schema.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { formatBytes } from '../../../views/text.ts';
import { firewallRefusalOf, type HostFirewall, lackingRulesOf } from './access/firewall.ts';
import { dataOf, type DraftedMount, overlaps, type Place } from './data.ts';
import { draftedLansOf, type Subject } from './relations.ts';

export interface OtherMachine {
  /** The space for copies. */
  readonly spareBytes: number;
  readonly gpus: number;
  readonly hasDevice: (path: string) => boolean;
  /** Default: it is in the same LANs as this machine. */
  readonly reaches?: (lan: Lan) => boolean;
  /** If the path is on a network file system here, it must be so there. */
  readonly hasPath: (path: string) => boolean;
  /** Its own proxy has the web ports, so it serves no routes. */
  readonly keepsWebPorts?: boolean;
  /** Its rules for the ports of containers. */
  readonly firewall?: Firewall | undefined;
}

/** This machine and its surroundings. */
export interface Site {
  /** The space for volumes. */
  readonly spareBytes: number;
  readonly isOnNetwork: (path: string) => boolean;
  /** Why a conversion would refuse the path. */
  readonly refusalOf: (path: string) => string | undefined;
  /** Undefined if no agent can read it. */
  readonly firewall?: HostFirewall | undefined;
  readonly others: readonly OtherMachine[];
}

/** The kernel of every machine has them. */
const virtualDevices = /^\/dev\/(?:net\/tun|fuse|kmsg|null|zero|u?random|uinput|ppp|loop-control|shm|disk)$/;

/** Two more machines with the system, the disk and the shares of this one, but without its hardware and its files. */
export function assumedSite({ spareBytes, isOnNetwork }: Pick<Site, 'spareBytes' | 'isOnNetwork'>): Site {
  const other = {
    spareBytes,
    gpus: 0,
    hasDevice: (path: string) => virtualDevices.test(path),
    hasPath: (path: string) =>
      isOnNetwork(path) || (isSystemPath(path) && (!path.startsWith('/dev/') || virtualDevices.test(path))),
  };
  return { spareBytes, isOnNetwork, refusalOf: () => undefined, others: [other, { ...other }] };
}

const sharerOf = (path: string, { mounts }: Neighbours): string | undefined =>
  mounts.find(({ source }) => overlaps(source, path))?.project;

/** What a conversion copies if there is space. */
export const copiedOf = (
  subject: Subject,
  neighbours: Neighbours,
  isOnNetwork: Site['isOnNetwork'],
): readonly Place[] =>
  dataOf(subject).filter(
    ({ path, volume }) =>
      volume !== undefined || (sharerOf(path, neighbours) === undefined && !isOnNetwork(path)),
  );

export interface Outlook {
  /** Undefined if some of the data cannot be measured. */
  readonly bytes: number | undefined;
  /** Why it would not survive. */
  readonly ties: readonly string[];
}

/** Each app that it is asked about takes space from the later ones. */
export class Forecast {
  readonly #site: Site;
  readonly #measure: (paths: readonly string[]) => number | undefined;
  readonly #spare: Map<Site | OtherMachine, number>;

  constructor(site: Site, measure: (paths: readonly string[]) => number | undefined) {
    this.#site = site;
    this.#measure = measure;
    this.#spare = new Map([site, ...site.others].map((one) => [one, one.spareBytes]));
  }

  /** Why its conversion would be refused, by which time it has been stopped, or would open or close a port. */
  refusalsOf(subject: Subject, neighbours: Neighbours): readonly string[] {
    const { spareBytes, isOnNetwork, refusalOf, firewall } = this.#site;
    const copied = copiedOf(subject, neighbours, isOnNetwork);
    const bytes =
      this.#measure(copied.flatMap(({ path, volume }) => (volume === undefined ? [] : path))) ?? 0;
    return [
      ...[firewallRefusalOf(subject, firewall) ?? []].flat(),
      ...(bytes > Math.max(0, spareBytes)
        ? [`this machine has no space to hold its volumes of ${formatBytes(bytes)} twice`]
        : []),
      ...copied.flatMap(({ path }) => {
        const refusal = refusalOf(path);
        return refusal === undefined ? [] : `${path} cannot become a volume: ${refusal}`;
      }),
    ];
  }

  outlookOf(subject: Subject, neighbours: Neighbours): Outlook {
    const { others, isOnNetwork } = this.#site;
    const [best] = others
      .map((other) => ({ other, lacks: lacksOn(other, subject, this.#site) }))
      .sort((a, b) => a.lacks.length - b.lacks.length || this.#spareOn(b.other) - this.#spareOn(a.other));
    const { bytes, ties } = this.#copy(copiedOf(subject, neighbours, isOnNetwork), best?.other);
    const staying = pathsOf(subject).flatMap(({ path, title, isWritable, obstacle }) => {
      const sharer = sharerOf(path, neighbours);
      const cause = obstacle ?? (sharer && `${sharer} uses it, too`);
      return cause === undefined || !isWritable || isOnNetwork(path)
        ? []
        : `${title} stays on this machine: ${cause}`;
    });
    return { bytes, ties: [...staying, ...ties, ...(best?.lacks ?? [])] };
  }

  #spareOn(machine: Site | OtherMachine | undefined): number {
    return machine === undefined ? Infinity : Math.max(0, this.#spare.get(machine) ?? 0);
  }

  /** In the order of importing/protection.ts: volumes of the engine, which cannot stay, and then paths by size. */
  #copy(places: readonly Place[], holder: OtherMachine | undefined): Outlook {
    const sized = places.map((place) => ({ place, size: this.#measure([place.path]) }));
    const weightOf = ({ place, size = 0 }: (typeof sized)[number]): number =>
      place.volume === undefined ? size : -1;
    const ties: string[] = [];
    let bytes = 0;
    for (const {
      place: { path, volume },
      size = 0,
    } of sized.toSorted((a, b) => weightOf(a) - weightOf(b))) {
      const lack =
        size > this.#spareOn(holder)
          ? `no other machine has space for its ${formatBytes(size)}`
          : size > this.#spareOn(this.#site) && `there is no space to hold its ${formatBytes(size)} twice`;
      if (lack !== false) ties.push(`${volume ?? path} stays on this machine: ${lack}`);
      if (lack !== false && volume === undefined) continue;
      bytes += size;
      for (const machine of [this.#site, holder ?? []].flat())
        this.#spare.set(machine, this.#spareOn(machine) - size);
    }
    return { bytes: sized.some(({ size }) => size === undefined) ? undefined : bytes, ties };
  }
}

/** A service on every node has nothing to take elsewhere. */
const movingOf = ({ draft }: Subject): readonly ServiceDraft[] =>
  (draft?.services ?? []).filter((one) => one.get('everyNode') !== true);

/** The paths of the machine that its moving services need. */
function pathsOf(subject: Subject): NonNullable<Subject['draft']>['data']['paths'] {
  const sources = movingOf(subject).flatMap((one) => (one.get('mounts') ?? []) as readonly DraftedMount[]);
  return (subject.draft?.data.paths ?? []).filter(({ path }) =>
    sources.some(({ source = '/' }) => isWithin(source, [path])),
  );
}

/** The paths that another machine must have: those that it only reads, those of shares, and those of the system. */
export function neededOf(
  subject: Subject,
  isOnNetwork: Site['isOnNetwork'],
): readonly { readonly path: string; readonly title: string }[] {
  const ofSystem = movingOf(subject)
    .flatMap((one) => (one.get('mounts') ?? []) as readonly Mount[])
    .filter((one) => Object.hasOwn(one, 'source') && isSystemPath(one.source));
  return [
    ...pathsOf(subject).filter(({ path, isWritable }) => !isWritable || isOnNetwork(path)),
    ...requiredPaths({ runtime: 'container', mounts: ofSystem }).map(({ path }) => ({ path, title: path })),
  ];
}

function lacksOn(other: OtherMachine, subject: Subject, { isOnNetwork, firewall }: Site): readonly string[] {
  const services = movingOf(subject);
  const devices = services
    .flatMap((one) => (one.get('devices') ?? []) as readonly (string | { source: string; optional?: true })[])
    .flatMap((one) => (typeof one === 'string' ? one : one.optional ? [] : one.source));
  const gpus = services.map((one) => {
    const { gpus: whole = 0 } = (one.get('placement') ?? {}) as { gpus?: number };
    return Object.hasOwn(one.get('resources') ?? {}, 'gpuMemory') ? 1 : whole;
  });
  return [
    ...neededOf(subject, isOnNetwork)
      .filter(({ path }) => !other.hasPath(path))
      .map(({ title }) => `it needs ${title} on another machine, too`),
    ...[...new Set(devices)]
      .filter((one) => !other.hasDevice(one))
      .map((one) => `it needs the device ${one}`),
    ...services
      .flatMap(draftedLansOf)
      .filter((one) => other.reaches?.(one) === false)
      .map(({ subnet }) => `it needs another machine with an interface in ${subnet}`),
    ...(Math.max(0, ...gpus) > other.gpus ? ['it needs a GPU'] : []),
    ...lackingRulesOf(subject, firewall?.forward, other.firewall).map(
      (rule) => `its port needs this firewall rule on another machine, too: ${rule}`,
    ),
  ];
}
