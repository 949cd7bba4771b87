// What a takeover will do to each app, from the last state of this machine's peer and the copies on its disks. Pure.
// The leader chooses the copies later. If one is worse than this has promised, the user is asked again (fail-over.ts).

import {
  type AppMembers,
  appNamed,
  appNamesOf,
  membersOf,
  serviceNameOfMember,
  volumesOfApp,
} from '../../../model/apps.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { currentMirrorOf } from '../../../model/volumes/mirrors.ts';
import { isCache, policyOf } from '../../../model/volumes/policy.ts';
import type { LastState } from '../../../protocol/recovery.ts';
import { namesText } from '../../../views/explain/loss.ts';

export interface Situation {
  readonly state: Pick<LastState, 'nodes' | 'members' | 'replicas' | 'volumes'>;
  readonly self: string;
  readonly lost: readonly string[];
  /** The moment that this machine's copy of a volume shows. */
  readonly copyTimeOf: (volume: Volume) => string | undefined;
  readonly nowMs: number;
}

export interface Preview {
  /** The fate of each volume, by app. */
  readonly lines: readonly string[];
  /** The same, with one line for all apps that continue from the copies of this machine, and one for those that lose no data. */
  readonly summary: readonly string[];
  /** By volume: the user was told that it continues with the data of this moment, or with any if that is empty. */
  readonly promised: ReadonlyMap<string, string>;
}

interface Fate {
  readonly text: string;
  readonly promise?: string;
  /** The age in seconds of the copy on this machine from which it continues. */
  readonly age?: number;
}

/** An app, or a volume that none mounts. */
interface Section {
  readonly name: string;
  readonly lines: readonly string[];
  /** Those of its copies. Undefined unless they are all that it needs to continue. */
  readonly ages: readonly number[] | undefined;
}

export function previewOf(situation: Situation): Preview {
  const { members, volumes } = situation.state;
  const fates = new Map(
    volumes
      .filter(({ status }) => status.phase === 'ready' && situation.lost.includes(status.node ?? ''))
      .map((volume) => [volume.metadata.name, fateOf(volume, situation)]),
  );
  const apps = appNamesOf(members).flatMap((name) => appNamed(name, members) ?? []);
  const mounted = new Set(apps.flatMap(volumesOfApp));
  const linesOf = (names: readonly string[]): readonly string[] =>
    names.flatMap((name) => (fates.has(name) ? `volume/${name} ${fates.get(name)?.text}` : []));
  const agesOf = (names: readonly string[]): Section['ages'] => {
    const ages = names.flatMap((name) => fates.get(name) ?? []).map(({ age }) => age);
    return ages.every((age) => age !== undefined) ? ages : undefined;
  };
  const sectionOf = (app: AppMembers): Section | readonly [] => {
    const [bound, own] = [directoryLines(app.services, situation.lost), linesOf(volumesOfApp(app))];
    const order = bound.length > 0 && own.length > 0 ? ['after that, repeat this command:'] : [];
    const data = [...bound, ...order, ...own];
    if (data.length === 0 && wasOnLostNode(app, situation))
      data.push('starts again on a surviving node, and loses no data');
    if (data.length === 0) return [];
    const lines = [`app/${app.name}`, ...data.map((line) => `  ${line}`)];
    return { name: app.name, lines, ages: bound.length > 0 ? undefined : agesOf(volumesOfApp(app)) };
  };
  const sections = [
    ...apps.flatMap(sectionOf),
    ...[...fates.keys()]
      .filter((name) => !mounted.has(name))
      .map((name) => ({ name: `volume/${name}`, lines: linesOf([name]), ages: agesOf([name]) })),
  ];
  return {
    lines: sections.flatMap(({ lines }) => lines),
    summary: summaryOf(sections),
    promised: new Map(
      [...fates].flatMap(([name, { promise }]) => (promise === undefined ? [] : [[name, promise]])),
    ),
  };
}

function summaryOf(sections: readonly Section[]): readonly string[] {
  const unharmed = sections.filter(({ ages }) => ages?.length === 0).map(({ name }) => name);
  const copied = sections
    .flatMap(({ name, ages = [] }) => ages.map((age) => ({ name, age })))
    .sort((a, b) => b.age - a.age);
  const [oldest] = copied;
  const names = copied.map(({ name }) => name);
  const whose = new Set(names).size > 1 ? ` (the oldest is that of ${oldest?.name})` : '';
  return [
    ...(unharmed.length === 0 ? [] : [`${namesText(unharmed)} will start again, and lose no data.`]),
    ...(oldest === undefined
      ? []
      : [
          `${namesText(names)} will continue from data that is at most ${secondsText(oldest.age)} old${whose}. Later writes are lost.`,
        ]),
    ...sections.flatMap(({ lines, ages }) => (ages === undefined ? lines : [])),
  ];
}

function fateOf(volume: Volume, { self, lost, copyTimeOf, nowMs, state }: Situation): Fate {
  const { backup, holders = [], node } = volume.status;
  const ageOf = (time: string): string => secondsText(secondsSince(time, nowMs));
  const isUp = (name: string): boolean =>
    !lost.includes(name) && state.nodes.some(({ metadata }) => metadata.name === name);
  const isCopied = policyOf(volume.spec).copies > 0;
  const time = isCopied ? copyTimeOf(volume) : undefined;
  const mirror = currentMirrorOf(volume);
  if (mirror !== undefined && isUp(mirror)) {
    const text = `continues from its mirror on ${mirror}, which has every synced write unless it lost power, too`;
    return { text, ...(time !== undefined && { promise: time }) };
  }
  if (time !== undefined)
    return {
      text: `continues from a copy that is at most ${ageOf(time)} old; later writes are lost`,
      promise: time,
      age: secondsSince(time, nowMs),
    };
  const holder = holders.find((name) => isCopied && name !== self && isUp(name));
  if (holder !== undefined)
    return { text: `continues from its copy on ${holder}, whose age is known after the takeover` };
  if (isCache(volume)) return { text: 'is a cache, and starts empty', promise: '' };
  if (backup === undefined)
    return { text: `STAYS DOWN: it has no copy and no backup, so only ${node} has its data` };
  const command = `orion volume restore ${volume.metadata.name}`;
  return {
    text: `STAYS DOWN: it has only a backup, which is ${ageOf(backup.time)} old; \`${command}\` continues from it`,
  };
}

/** One line for each service that is bound to a directory of a lost node. */
export const directoryLines = (services: readonly Service[], lost: readonly string[]): readonly string[] =>
  services.flatMap((service) => {
    const { name } = service.metadata;
    const node = activeBindings(service).find((one) => lost.includes(one.node))?.node;
    if (node === undefined) return [];
    return `service/${name} STAYS DOWN: it has data in a directory of ${node}, which orion does not copy; \`orion unbind ${name} --to NODE\` starts it with what NODE has there`;
  });

const wasOnLostNode = (app: AppMembers, { state, lost }: Situation): boolean =>
  membersOf(app)
    .map(serviceNameOfMember)
    .some((name) => state.replicas.some(({ spec }) => spec.service === name && lost.includes(spec.node)));
