// Apps as users see them: the services of one manifest, with one state, their URLs, their backups, and whether they survive their machine.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { asService } from '../../model/jobs/jobs.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { isHeldByUpdate } from '../../model/services/updates.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { losslessTargetOf } from '../../model/volumes/mirrors.ts';
import { leftOutDataOf, restorableBackupOf } from '../../model/volumes/unsaved-data.ts';
import type { AppView } from '../../protocol/api/apps.ts';
import { type Span, span, type Tone } from '../model/cells.ts';
import { stateIn } from '../model/service-state.ts';
import type { State } from '../model/states.ts';
import type { World } from '../model/world.ts';
import type { Endpoints } from './endpoints.ts';

export interface App {
  readonly name: string;
  /** The first one needs attention most, or else serves clients. */
  readonly services: readonly string[];
  /** That of its first service, or else of its first job. An app that an update has stopped is `updating`. */
  readonly state: State;
  readonly urls: readonly string[];
  /** The copies and backups that exist. */
  readonly protection: Span;
  /** Its backups. Without `view`, its `protection`. */
  readonly data: Span;
  /** Undefined until the leader has responded. */
  readonly view: AppView | undefined;
}

const severities: Readonly<Partial<Record<Tone, number>>> = { bad: 3, warn: 2, good: 1 };

export const severityOf = (tone: Tone): number => severities[tone] ?? 0;

/** By name. */
export function appsOf(
  world: World,
  endpoints: Endpoints,
  views: ReadonlyMap<string, AppView> = new Map(),
): readonly App[] {
  const byOwner = groupBy([...world.services.values()], appNameOf);
  const rank = (service: Service): { name: string; word: State; weight: number } => {
    const { word, tone } = stateIn(world, service);
    // A finished migration says nothing about the app.
    const severity = word === 'completed' ? -1 : severityOf(tone);
    return {
      name: service.metadata.name,
      word,
      weight: 2 * severity + Math.sign(endpoints.of(service).length),
    };
  };
  const jobs = groupBy([...world.objects.Job.values()], appNameOf);
  // Only the leader lists the apps that have nothing but jobs.
  const names = new Set([...byOwner.keys(), ...[...jobs.keys()].filter((name) => views.has(name))]);
  return [...names]
    .map((name) => {
      const services = byOwner.get(name) ?? [];
      const ranked = services.map(rank).sort((a, b) => b.weight - a.weight || byName(a, b));
      const protection = protectionOf(
        services.length > 0 ? services : (jobs.get(name) ?? []).map(asService),
        world,
      );
      const view = views.get(name);
      return {
        name,
        services: ranked.map((one) => one.name),
        state:
          (services.some(isHeldByUpdate) ? 'updating' : ranked[0]?.word) ??
          jobs.get(name)?.[0]?.status.lastRun?.state ??
          'never ran',
        urls: endpoints.of(...services),
        protection,
        data: view === undefined ? explained(protection) : backupOf(view, world),
        view,
      };
    })
    .sort(byName);
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number =>
  a.name < b.name ? -1 : 1;

/** Rates how well the data of an app is protected. The weakest part decides, and only copies and backups that exist count. */
function protectionOf(services: readonly Service[], world: World): Span {
  const volumes = services
    .flatMap(({ spec }) => volumeNamesOf(spec))
    .flatMap((name) => world.objects.Volume.get(name) ?? [])
    .filter(({ status }) => status.phase === 'ready');
  if (volumes.some(({ status }) => status.outage !== undefined)) return span('unavailable', 'bad');
  const [binding] = services.flatMap(activeBindings);
  if (binding !== undefined) return span(`only on ${binding.node}`, 'warn');
  if (volumes.length === 0) return withoutVolumes(services);
  if (volumes.some(({ status }) => status.copies === undefined)) return span('unknown', 'dim');
  const isCopied = volumes.every(({ status }) =>
    status.copies?.some(({ node }) => world.nodes.get(node)?.status.state === 'ready'),
  );
  const backup = backupText(volumes, services, world);
  const isMirrored = losslessTargetOf(volumes) !== undefined;
  const copied = isCopied ? 'copied' : 'no copy';
  const text = `${isMirrored ? 'mirrored' : copied}, ${backup}`;
  const isAlone =
    workersOf(world.nodes.values()).length === 1 &&
    volumes.every(({ status }) => status.warnings === undefined);
  if (!isCopied && !isMirrored && !isAlone) return span(text, 'warn');
  if (volumes.some(({ status }) => status.warnings !== undefined)) return span(`${text}, at risk`, 'warn');
  return span(text, backup === 'backed up' ? 'good' : 'plain');
}

const explained = ({ text, tone }: Span): Span =>
  span(text.replace(/^only on .*/, 'no copy: its files are $&'), tone);

function backupOf({ status }: AppView, world: World): Span {
  const volumes = status.volumes.flatMap((name) => world.objects.Volume.get(name) ?? []);
  const services = status.services.flatMap((name) => world.services.get(name) ?? []);
  if (volumes.length === 0) return withoutVolumes(services);
  if (volumes.some((one) => one.status.outage !== undefined)) return span('unavailable', 'bad');
  const text = backupText(volumes, services, world);
  if (volumes.some((one) => one.status.warnings !== undefined)) return span(`${text}, at risk`, 'warn');
  return span(text, text === 'backed up' ? 'good' : 'plain');
}

const withoutVolumes = (services: readonly Service[]): Span =>
  leftOutDataOf(services).length > 0 ? span('no backup', 'warn') : span('no stored data', 'dim');

function backupText(volumes: readonly Volume[], services: readonly Service[], world: World): string {
  const attached = volumes.filter(({ spec }) => spec.backup !== undefined);
  if (attached.length === 0) return 'no backup';
  if (attached.some(({ status }) => status.backup === undefined)) return 'no backup yet';
  if (attached.some((one) => !restorableBackupOf(one, world.objects.BackupTarget.values())))
    return 'no usable backup';
  const hasGap = volumes.some(({ spec }) => spec.backup === undefined && spec.cache !== true);
  return hasGap || leftOutDataOf(services).length > 0 ? 'partly backed up' : 'backed up';
}
