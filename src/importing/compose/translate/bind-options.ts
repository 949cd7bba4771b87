// The SELinux label and the propagation of a bind mount.

import { propagations } from '../../../model/services/container-schema.ts';
import type { Field } from '../load/field.ts';
import { type App, mayUseMountOptions, type Member } from './app.ts';
import type { Bind, Mount } from './host-paths.ts';

type BindOptions = Pick<Mount, 'relabel' | 'propagation'>;

const isKnown = (flag: string): boolean => ['z', 'Z', 'rprivate', ...propagations].includes(flag);

/** `bind` with the options of `item`. Those that do not apply stay unread, and so get a comment. */
export function withBindOptions(bind: Bind, item: Field, app: App): Bind {
  const { member, hostPath, place } = bind;
  if (!mayUseMountOptions(app) || runsWithout(member, hostPath, app)) return bind;
  const flags = flagsOf(item);
  for (const flag of flags.filter((one) => !isKnown(one)))
    member.draft.say(`Left out: the option ${flag} of the mount at ${place.target}.`, 'mounts');
  const propagation = propagations.find((one) => flags.includes(one));
  const options: BindOptions = {
    ...(flags.includes('z') && { relabel: 'shared' }),
    ...(flags.includes('Z') && { relabel: 'private' }),
    ...(propagation !== undefined && { propagation }),
  };
  return { ...bind, options };
}

/**
 * Whether the service already mounts `path` without these options, and so keeps that form (S1 of storage.ts).
 */
const runsWithout = ({ draft }: Member, path: string, { storage }: App): boolean => {
  const known = storage.serviceNamed(draft.name)?.mounts.filter(({ source }) => source === path) ?? [];
  return (
    known.length > 0 && known.every(({ relabel, propagation }) => (relabel ?? propagation) === undefined)
  );
};

/** `options` has those of the short form, as `FLAGS of TARGET`. */
const flagsOf = (item: Field): readonly string[] => [
  ...(item.get('options')?.text().split(' of ')[0]?.split(',') ?? []),
  ...['selinux', 'propagation'].flatMap((key) => item.get('bind')?.get(key)?.text() || []),
];
