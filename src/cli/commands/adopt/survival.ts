// Foresees what the cluster will say of an app after its adoption: which data gets a copy, and whether another machine can run it. Pure.

import type { Lan } from '../../../model/network/lan-schema.ts';
import type { Firewall } from '../../../model/network/port-facts-schema.ts';
import { requiredPaths } from '../../../model/scheduling/paths.ts';
import type { Mount } from '../../../model/services/container-schema.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { formatBytes } from '../../../views/text.ts';
import { firewallRefusalOf, type HostFirewall, lackingRulesOf } from './access/firewall.ts';
import { movingOf, pathsOf, type Place } from './data.ts';
import type { Groups, Paths } from './groups.ts';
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
export interface Site extends Paths {
  /** The space for volumes. */
  readonly spareBytes: number;
  /** Why a conversion would refuse the path. */
  readonly refusalOf: (path: string) => string | undefined;
  /** Another mounted path that has hard links to its files. */
  readonly hardLinkedWith: (path: string) => string | undefined;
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
  return {
    spareBytes,
    isOnNetwork,
    realPathOf: (path) => path,
    isFile: () => false,
    refusalOf: () => undefined,
    hardLinkedWith: () => undefined,
    others: [other, { ...other }],
  };
}

export interface Outlook {
  /** Undefined if some of the data cannot be measured. */
  readonly bytes: number | undefined;
  /** The part of them that is copied while it is stopped. */
  readonly stoppedBytes: number;
  /** Why it would not survive. */
  readonly ties: readonly string[];
}

/** Each app that it is asked about takes space from the later ones. */
export class Forecast {
  readonly #site: Site;
  readonly #measure: (paths: readonly string[]) => number | undefined;
  readonly #spare: Map<Site | OtherMachine, number>;
  /** By path: why it gets no copy, if so. Apps that share it need its space only once. */
  readonly #decided = new Map<string, string | undefined>();

  constructor(site: Site, measure: (paths: readonly string[]) => number | undefined) {
    this.#site = site;
    this.#measure = measure;
    this.#spare = new Map([site, ...site.others].map((one) => [one, one.spareBytes]));
  }

  /** Why its conversion would be refused, by which time it has been stopped, or would open or close a port. */
  refusalsOf(subject: Subject, groups: Groups): readonly string[] {
    const { spareBytes, refusalOf, firewall } = this.#site;
    const copied = groups.copiedOf(subject).filter(({ path }) => !isDeferred(path, subject, groups));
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

  outlookOf(subject: Subject, groups: Groups): Outlook {
    const { others, isOnNetwork } = this.#site;
    const lacksOf = (other: OtherMachine, one: Subject): readonly string[] =>
      lacksOn(other, one, this.#site, groups);
    const [best] = others
      .map((other) => ({
        other,
        lacks: groups.groupOf(subject).flatMap((one) => lacksOf(other, one)).length,
      }))
      .sort((a, b) => a.lacks - b.lacks || this.#spareOn(b.other) - this.#spareOn(a.other));
    const holder = best?.other;
    const fates = groups.fatesOf(subject);
    const copied = groups.copiedOf(subject);
    const sizes = this.#copy(copied, holder);
    const isReadElsewhere = (path: string): boolean =>
      fates.some(({ root, isOnlyRead }) => root === path && isOnlyRead) && holder?.hasPath(path) === true;
    const uncopied = copied.flatMap(({ path, volume }) => {
      const why = isReadElsewhere(path) ? undefined : this.#decided.get(path);
      return why === undefined ? [] : `${volume ?? path} stays on this machine: ${why}`;
    });
    const staying = pathsOf(subject).flatMap(({ path, title, isWritable, obstacle }) => {
      const { root, keeper } = fates.find(({ use }) => use.source === path) ?? {};
      const cause = obstacle ?? (root === undefined && keeper ? `${keeper} uses it, too` : undefined);
      return cause === undefined || !isWritable || isOnNetwork(path)
        ? []
        : `${title} stays on this machine: ${cause}`;
    });
    const sum = (some: typeof sizes): number => some.reduce((total, { size = 0 }) => total + size, 0);
    return {
      bytes: sizes.some(({ size }) => size === undefined) ? undefined : sum(sizes),
      stoppedBytes: sum(sizes.filter(({ path }) => !isDeferred(path, subject, groups))),
      ties: [...staying, ...uncopied, ...(holder === undefined ? [] : lacksOf(holder, subject))],
    };
  }

  #spareOn(machine: Site | OtherMachine | undefined): number {
    return machine === undefined ? Infinity : Math.max(0, this.#spare.get(machine) ?? 0);
  }

  /**
   * Decides those of `places` that no earlier app has, and returns the ones that take space. It goes in the order of
   * importing/protection.ts: volumes of the engine, which cannot stay, and then paths by size.
   */
  #copy(places: readonly Place[], holder: OtherMachine | undefined): readonly SizedPlace[] {
    const weightOf = ({ volume, size = 0 }: SizedPlace): number => (volume === undefined ? size : -1);
    const sized = places
      .filter(({ path }) => !this.#decided.has(path))
      .map(({ path, volume }) => ({ path, volume, size: this.#measure([path]) }));
    const taken: SizedPlace[] = [];
    for (const place of sized.toSorted((a, b) => weightOf(a) - weightOf(b))) {
      const obstacle = this.#obstacleTo(place, holder);
      this.#decided.set(place.path, obstacle);
      if (obstacle !== undefined && place.volume === undefined) continue;
      taken.push(place);
      for (const machine of [this.#site, holder ?? []].flat())
        this.#spare.set(machine, this.#spareOn(machine) - (place.size ?? 0));
    }
    return taken;
  }

  #obstacleTo({ path, size = 0 }: SizedPlace, holder: OtherMachine | undefined): string | undefined {
    const linked = this.#site.hardLinkedWith(path);
    const lacks = [
      ['another machine', size - this.#spareOn(holder)],
      ['this machine', size - this.#spareOn(this.#site)],
    ] as const;
    const needs = lacks.flatMap(([where, bytes]) =>
      bytes > 0 ? `${formatBytes(bytes)} more on ${where}` : [],
    );
    return (
      this.#site.refusalOf(path) ??
      (linked && `its files have hard links in ${linked}`) ??
      (needs.length > 0 ? `its ${formatBytes(size)} need ${needs.join(', and ')}` : undefined)
    );
  }
}

interface SizedPlace extends Place {
  /** Undefined if it cannot be measured. */
  readonly size: number | undefined;
}

/** Whether it is copied only at the end, while the app runs. */
const isDeferred = (path: string, subject: Subject, groups: Groups): boolean =>
  groups.fatesOf(subject).some((one) => one.root === path && one.isDeferred);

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

function lacksOn(
  other: OtherMachine,
  subject: Subject,
  { isOnNetwork, firewall }: Site,
  groups: Groups,
): readonly string[] {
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
      .filter(({ path }) =>
        groups.fatesOf(subject).every(({ use, root }) => use.source !== path || root === undefined),
      )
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
