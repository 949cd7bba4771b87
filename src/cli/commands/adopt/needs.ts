// Lowers the verdict on each project to that of what it needs (src/model/network/needs.ts), and says which apps a lost quorum stops.

import { hostname, networkInterfaces } from 'node:os';
import { isWithin } from '../../../lib/posix-path.ts';
import { declaresDns } from '../../../model/network/dns-servers.ts';
import {
  loopbackPortOf,
  type Need,
  needsAmong,
  type Party,
  shareServerOf,
} from '../../../model/network/needs.ts';
import { hostOfService } from '../../../model/network/service-address.ts';
import { lowerCase, networkKeyOf } from '../../../model/network/shared-networks.ts';
import type { Share } from '../../../model/services/container-schema.ts';
import { readMountedShares } from '../../../platform/fs/mounted-shares.ts';
import type { MountedShare } from '../../../protocol/agent/paths.ts';
import type { Survives } from '../../../protocol/api/apps.ts';
import { fencingText } from '../../../views/explain/quorum.ts';
import { draftedOf, type Program, programsOf } from './access/programs.ts';
import { dataOf } from './data.ts';
import type { Subject } from './relations.ts';

interface Step {
  readonly subject: Subject;
  readonly item: {
    readonly action: 'adopt' | 'leave';
    readonly survives: Survives;
    readonly reasons: readonly string[];
  };
}

export interface Surroundings {
  /** The addresses and names of this machine. */
  readonly hosts: readonly string[];
  readonly shares: readonly MountedShare[];
}

export const readSurroundings = (): Surroundings => ({
  hosts: [
    ...[hostname(), `${hostname()}.local`].map((name) => name.toLowerCase()),
    ...Object.values(networkInterfaces()).flatMap((all = []) =>
      all.flatMap((one) => (one.internal ? [] : one.address)),
    ),
  ],
  shares: readMountedShares(),
});

const ranks: readonly Survives[] = ['no', 'manual', 'yes'];
const fates = { no: 'does not survive', manual: 'needs a manual failover', yes: 'survives' } as const;

export function withNeeds<Whole extends Step>(
  steps: readonly Whole[],
  { hosts, shares }: Surroundings = { hosts: [], shares: [] },
): readonly Whole[] {
  const parties = steps.flatMap((step) => partiesOf(step, shares));
  const needsOf = needsAmong(parties, (host) =>
    hosts.includes(host) ? { node: 'this machine' } : undefined,
  );
  const needs = new Map(steps.map((step) => [step, needsOf(step.subject.name)]));
  const items = new Map(steps.map((step): [Whole, Whole['item']] => [step, step.item]));
  const lower = (step: Whole, survives: Survives, reason: string): boolean => {
    const item = items.get(step) ?? step.item;
    if (item.action === 'leave' || ranks.indexOf(survives) >= ranks.indexOf(item.survives)) return false;
    items.set(step, { ...item, survives, reasons: [reason, ...item.reasons] });
    return true;
  };
  const follow = (step: Whole, need: Need): boolean => {
    if ('node' in need) return lower(step, 'no', `${need.cause} this machine itself`);
    const [, item] = [...items].find(([{ subject }]) => subject.name === need.app) ?? [];
    if (item === undefined) return false;
    const fate = item.action === 'leave' ? 'stays on this machine' : fates[item.survives];
    return lower(step, item.survives, `${need.cause} ${need.app}, which ${fate}`);
  };
  // A lowered verdict can lower another, so this repeats until nothing changes.
  while ([...needs].some(([step, own]) => own.some((need) => follow(step, need))));
  const needed = new Set([...needs.values()].flat().flatMap((need) => ('app' in need ? need.app : [])));
  for (const step of steps) {
    const { name, access } = step.subject;
    const port = loopbackPortOf(parties.filter(({ app }) => app === name));
    if (port !== undefined && !needed.has(name) && !access?.proxies.length)
      lower(
        step,
        'no',
        `its port ${port} is only on loopback, so its clients come through a program of this machine`,
      );
  }
  return steps.map((step) => ({ ...step, item: items.get(step) ?? step.item }));
}

/** As they will run: in orion, or under Compose. */
function partiesOf({ subject, item }: Step, mounted: readonly MountedShare[]): readonly Party[] {
  const { name: app, draft, project } = subject;
  const isAdopted = item.action === 'adopt';
  const routes = (draft?.lists?.['routes'] ?? []) as readonly Partial<Record<'service' | 'host', string>>[];
  return (isAdopted ? draftedOf(subject) : programsOf(subject)).map((program: Program): Party => {
    const { name, networks, mounts } = program;
    const service = draft?.services.find((one) => one.name === name);
    const { aliases = [], shares = [] } = (service?.get('container') ?? {}) as Partial<{
      aliases: string[];
      shares: Share[];
    }>;
    const joined = (service?.get('networks') ?? []) as readonly { readonly aliases?: string[] }[];
    const files = (service?.get('files') ?? []) as readonly { readonly setting?: string }[];
    const containers = project.containers.filter((one) => one.service === name).map((one) => one.name);
    return Object.assign({}, program, {
      app,
      networks: networks.map(networkKeyOf),
      aliases: lowerCase([name, ...aliases, ...joined.flatMap((one) => one.aliases ?? []), ...containers]),
      clusterNames: isAdopted ? [hostOfService(name)] : [],
      hosts: routes.flatMap((route) => (route.service === name ? (route.host ?? []) : [])),
      files: (draft?.stored ?? [])
        .filter((one) => one.kind === 'setting' && files.some(({ setting }) => setting === one.name))
        .map(({ data }) => data),
      shares: [
        ...shares.map((one) => ({ host: shareServerOf(one), type: one.type, title: one.device })),
        ...mounted
          .filter(({ point }) =>
            mounts.some(({ source }) => source !== undefined && isWithin(source, [point])),
          )
          .map(({ host, type, point }) => ({ host, type, title: point })),
      ],
      declared: [],
    });
  });
}

/** Undefined unless an adopted app gets a fence. */
export function fenceNoteOf(steps: readonly Step[]): string | undefined {
  const withData = steps
    .filter(({ item }) => item.action === 'adopt')
    .flatMap(({ subject }) => {
      const { name, draft } = subject;
      if (draft === undefined || dataOf(subject).length + draft.data.volumes.size === 0) return [];
      const volumes = [draft.imageVolumes ?? [], draft.lists?.['volumes'] ?? []].flat() as readonly {
        readonly failover?: 'manual' | 'auto' | { readonly fence?: boolean };
      }[];
      if (volumes.some(({ failover }) => failover === 'manual')) return [];
      const written = new Set(
        volumes.map(({ failover }) => (typeof failover === 'object' ? failover.fence : undefined)),
      );
      const servesDns = draft.services.some(({ fields }) => declaresDns(fields));
      return { name, isSpared: !written.has(true) && (written.has(false) || servesDns) };
    });
  if (withData.every(({ isSpared }) => isSpared)) return undefined;
  const spared = withData.flatMap(({ name, isSpared }) => (isSpared ? name : []));
  const others = spared.length === 0 ? '' : ` other than ${spared.join(', ')}`;
  return fencingText(`apps with data and automatic failover${others} stop`);
}
