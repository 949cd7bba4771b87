// States the cause of problems in one sentence.

import { appNameOf } from '../../model/apps.ts';
import { addressName } from '../../model/network/shared-address.ts';
import { isIdle } from '../../model/volumes/idle.ts';
import { listed } from '../apps/survival.ts';
import type { Cause } from '../model/causes.ts';
import type { Ref } from '../model/refs.ts';
import { textOf } from '../model/table.ts';
import { objectOf, type World } from '../model/world.ts';

/** More apps than this are counted instead of named. */
export const namedMax = 3;

/** For the states that do not read well after "is". */
const predicates: Readonly<Record<string, string>> = {
  crashing: 'keeps crashing',
  failed: 'has failed',
  unready: 'does not become ready',
  unplaced: 'fits on no machine',
  unknown: 'does not respond',
  degraded: 'lacks replicas',
  reverted: 'went back to its last working version',
  canary: 'waits for the promotion of its canary',
  'not spread': 'has its replicas on too few machines',
  ready: 'needs attention',
  active: 'needs attention',
  home: 'would end with its machine',
  conflict: 'was taken by another device',
};

const nouns: Readonly<Partial<Record<Ref['kind'], string>>> = {
  BackupTarget: 'backup target',
  Backup: 'cluster backup',
  Node: 'machine',
};

/** Without a full stop. */
export function headlineOf(cause: Cause, world: World): string {
  const { ref, state, why } = cause;
  if (ref.kind === 'Alert') return why.split(/\.(?: |$)/)[0] ?? why;
  const word = ref.kind === 'Peer' ? 'unknown' : textOf(state.slice(-1));
  const subject =
    ref.kind === 'Address'
      ? addressSubject(ref.name)
      : `The ${nouns[ref.kind] ?? ref.kind.toLowerCase()} ${ref.name}`;
  const apps = affectedApps(cause, world);
  const isOwn = apps.every((app) => app === appOf(ref, world));
  return `${subject} ${predicates[word] ?? `is ${word}`}${isOwn ? '' : `, which affects ${appsText(apps)}`}`;
}

const addressSubject = (name: string): string =>
  name === addressName ? 'The shared address' : `The address of ${name}`;

export const appsText = (apps: readonly string[]): string =>
  apps.length > namedMax ? `${apps.length} apps` : listed(apps, 'and');

export function appOf(ref: Ref, world: World): string | undefined {
  const object = objectOf(world, ref);
  if (object?.kind === 'Volume') return object.metadata.owner;
  return object?.kind === 'Service' || object?.kind === 'Job' ? appNameOf(object) : undefined;
}

/** The cause and its effects, without the volumes that no running app uses. */
export function affectedParts({ ref, effects }: Cause, world: World): readonly Ref[] {
  const members = { services: world.services, jobs: world.objects.Job };
  const isUsed = (part: Ref): boolean => {
    const object = objectOf(world, part);
    return object?.kind !== 'Volume' || !isIdle(object, members);
  };
  return [ref, ...effects.map((one) => one.ref).filter(isUsed)];
}

export const affectedApps = (cause: Cause, world: World): readonly string[] =>
  [...new Set(affectedParts(cause, world).flatMap((ref) => appOf(ref, world) ?? []))].sort();
