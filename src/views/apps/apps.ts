// Apps as users see them: the services of one manifest, with one state, their URLs and the protection of their data.

import { groupBy } from '../../lib/group-by.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { type Span, span, type Tone } from '../model/cells.ts';
import { stateIn } from '../model/service-state.ts';
import type { State } from '../model/states.ts';
import type { World } from '../model/world.ts';
import type { Endpoints } from './endpoints.ts';

export interface App {
  readonly name: string;
  /** The first one needs attention most, or else serves clients. */
  readonly services: readonly string[];
  /** That of its first service. */
  readonly state: State;
  readonly urls: readonly string[];
  readonly protection: Span;
}

const severities: Readonly<Partial<Record<Tone, number>>> = { bad: 3, warn: 2, good: 1 };

export const severityOf = (tone: Tone): number => severities[tone] ?? 0;

/** By name. */
export function appsOf(world: World, endpoints: Endpoints): readonly App[] {
  const byOwner = groupBy([...world.services.values()], ({ metadata }) => metadata.owner ?? metadata.name);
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
  return [...byOwner]
    .map(([name, services]) => {
      const ranked = services.map(rank).sort((a, b) => b.weight - a.weight || byName(a, b));
      return {
        name,
        services: ranked.map((one) => one.name),
        state: ranked[0]?.word ?? 'off',
        urls: endpoints.of(...services),
        protection: protectionOf(services, world),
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
  if (volumes.length === 0) return span('no stored data', 'dim');
  if (volumes.some(({ status }) => status.copies === undefined)) return span('unknown', 'dim');
  const isCopied = volumes.every(({ status }) =>
    status.copies?.some(({ node }) => world.nodes.get(node)?.status.state === 'ready'),
  );
  const backup = backupText(volumes);
  const text = `${isCopied ? 'copied' : 'no copy'}, ${backup}`;
  if (!isCopied) return span(text, 'warn');
  if (volumes.some(({ status }) => status.warnings !== undefined)) return span(`${text}, at risk`, 'warn');
  return span(text, backup === 'backed up' ? 'good' : 'plain');
}

function backupText(volumes: readonly Volume[]): string {
  const attached = volumes.filter(({ spec }) => spec.backup !== undefined);
  if (attached.length === 0) return 'no backup';
  if (attached.some(({ status }) => status.backup === undefined)) return 'no backup yet';
  return attached.length < volumes.length ? 'partly backed up' : 'backed up';
}
