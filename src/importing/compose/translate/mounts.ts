// `volumes`, `volumes_from` and `tmpfs` of the services. Named and anonymous volumes become volumes of orion.

import { isWithin, normalize } from '../../../lib/posix-path.ts';
import { normalPath } from '../../../model/services/binding.ts';
import type { Device, Share } from '../../../model/services/container-schema.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { byTarget } from '../../../model/volumes/conversion.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { withBindOptions } from './bind-options.ts';
import { commitMounts } from './commit-mounts.ts';
import { directoryFor, isOnEveryNode } from './every-node.ts';
import { filesOf } from './files.ts';
import {
  type Bind,
  bindOf,
  type File,
  isCommitPath,
  type Mount,
  mountsOfBind,
  type Place,
} from './host-paths.ts';
import { namedMount } from './named-volumes.ts';
import { hostPathsOf, reportNodeData } from './node-data.ts';
import { isOptional } from './optional.ts';
import { parseBytes } from './units.ts';

type Item = Mount | File | Bind;

export function setMounts(app: App): void {
  const { project, members, storage } = app;
  const items = new Map([...members.values()].map((member) => [member, itemsOf(member, app)]));
  const binds = [...items.values()].flat().filter((one) => 'hostPath' in one);
  for (const { hostPath, place } of binds)
    if (place.readOnly !== true && !isSystemPath(hostPath)) storage.written.add(hostPath);
  const written = [...storage.written];
  project.model.spend(costOfSearch(binds.length * binds.length));
  const all = [...items].flatMap(([member, own]) => {
    const { draft } = member;
    const lists = own.map((one) => ('hostPath' in one ? mountsOfBind(one, written, app) : [one]));
    const files = lists.flat().filter((one) => 'path' in one);
    const mounts = withoutCovered(lists, draft);
    const isConverted = lists.some(
      ([first], at) => first !== own[at] && first !== undefined && 'volume' in first,
    );
    if (mounts.length > 0) draft.set('mounts', isConverted ? inConvertedOrder(mounts) : mounts);
    if (files.length > 0) draft.set('files', files);
    return mounts.map((one) => Object.assign({ everyNode: isOnEveryNode(member) }, one));
  });
  storage.paths = hostPathsOf(all, app);
  reportNodeData(app);
}

/** Each list has a mount of the file, followed by those that it implies. Drops an implied one that another mount of the file covers. */
function withoutCovered(
  lists: readonly (readonly (Mount | File)[])[],
  draft: Member['draft'],
): readonly Mount[] {
  const mounts = lists.map((list) => list.filter((one) => 'target' in one));
  const named = mounts.flatMap((list) => list.slice(0, 1));
  return mounts.flatMap(([own, ...implied]) => {
    if (own === undefined) return [];
    const covering = named.filter((other) => other !== own && isWithin(other.target, [own.target]));
    const targets = covering.map(({ target }) => target);
    const added = implied.filter(({ target }) => !isWithin(target, targets));
    for (const { target } of added)
      draft.note(`A further mount shows what is written at ${target}.`, 'mounts');
    return [own].concat(added);
  });
}

const inConvertedOrder = (mounts: readonly Mount[]): readonly Mount[] => [
  ...mounts.filter(({ volume }) => volume !== undefined).sort(byTarget),
  ...mounts.filter(({ volume }) => volume === undefined),
];

function itemsOf(member: Member, app: App): readonly Item[] {
  const { service, draft, container } = member;
  // `async` is the default, and a manifest does not accept it.
  const tmpfs = (service.get('tmpfs')?.texts() ?? []).map((one) =>
    one.replace(/,async\b|(?<=:)async,|:async$/, ''),
  );
  const all: Item[] = [];
  const shares: Share[] = [];
  const anonymous = new Map<string, string>();
  for (const [target, { item, owner, isReadOnly }] of volumesOf(member, app)) {
    const type = item.get('type')?.text() ?? 'volume';
    const source = item.get('source');
    const readOnly = item.get('read_only')?.flag() === true || isReadOnly;
    const place = { target, ...(readOnly && { readOnly }) };
    if (type === 'tmpfs') tmpfs.push(tmpfsOf(item, target, readOnly));
    else if (type === 'bind' && source !== undefined) {
      if (addOptionalDevice(member, app, source.text(), target)) item.accept();
      else
        all.push(
          ...bindMounts(member, app, source, place).map((one) =>
            'hostPath' in one ? withBindOptions(one, item, app) : one,
          ),
        );
    } else if (type !== 'volume') {
      item.accept();
      draft.todo(`Left out: the mount of type ${type} at ${target}.`);
    } else if (source === undefined || source.text() === '') {
      const volume = app.volumeNames.of(`${owner.title} ${target}`, { hasDigest: true });
      if (isOnEveryNode(member)) all.push({ source: directoryFor(member, app, volume), ...place });
      else {
        draft.note(`The anonymous volume at ${target} is now ${volume}, which its replicas share.`, 'mounts');
        all.push({ volume, ...place });
        anonymous.set(normalPath(target), volume);
      }
    } else {
      const subPath = item.get('volume')?.get('subpath')?.text();
      const noCopy = (): boolean => item.get('volume')?.get('nocopy')?.flag() === true;
      const named = namedMount(member, app, source, { ...place, subPath, noCopy });
      if ('device' in named) shares.push(named);
      else if ('tmpfs' in named) tmpfs.push(named.tmpfs);
      else all.push(...('path' in named ? bindMounts(member, app, named.path, named.place) : [named]));
    }
  }
  Object.assign(container, { tmpfs, shares });
  const items = [...all, ...filesOf(member, app)];
  const targets = [
    ...items.map(targetOf),
    ...shares.map(({ target }) => target),
    ...tmpfs.map((one) => one.replace(/:.*/, '')),
  ];
  app.storage.composeServices.push({
    title: member.title,
    name: draft.name,
    images: imagesOf(member, app),
    targets: targets.map((one) => normalPath(one)),
    anonymous,
    hasOneReplica: !isOnEveryNode(member) && Number(draft.get('replicas') ?? 1) <= 1,
  });
  return items;
}

/** A mount needs its source, so one of an optional device becomes a device. False for any other. */
function addOptionalDevice(member: Member, app: App, source: string, target: string): boolean {
  if (!source.startsWith('/dev/') || !isOptional(member, app, source)) return false;
  const others = (member.draft.get('devices') ?? []) as readonly (string | Device)[];
  if (!others.some((one) => (typeof one === 'string' ? one : one.target) === normalPath(target)))
    member.draft.set('devices', [
      ...others,
      { source: normalPath(source), target: normalPath(target), optional: true },
    ]);
  return true;
}

const targetOf = (item: Item): string =>
  'place' in item ? item.place.target : 'path' in item ? item.path : item.target;

/** Compose names an image that it builds after project and service: with a hyphen, and in version 1 with an underscore. */
function imagesOf({ title, service }: Member, { project }: App): readonly string[] {
  const image = service.get('image')?.text() ?? '';
  return image === '' ? ['-', '_'].map((separator) => project.name + separator + title) : [image];
}

interface Volume {
  readonly item: Field;
  readonly owner: Member;
  readonly isReadOnly: boolean;
}

/** By target: those of `volumes_from`, and over them its own. */
function volumesOf(member: Member, app: App): ReadonlyMap<string, Volume> {
  const volumes = new Map<string, Volume>();
  for (const reference of member.service.get('volumes_from')?.texts() ?? []) {
    const [title = '', mode] = reference.split(':');
    const other = app.members.get(title);
    member.service.spend({ values: 1, chars: reference.length });
    if (other === undefined)
      member.draft.todo(`Left out: volumes_from: ${reference}, which is not part of this app.`);
    else
      member.draft.say(
        `It has the mounts of ${title}, but not the volumes that only the image of ${title} declares.`,
        'mounts',
      );
    for (const [target, volume] of other === undefined ? [] : volumesOf(other, app)) {
      volume.item.spend({ values: 1, chars: JSON.stringify(volume.item).length });
      volumes.set(target, { ...volume, isReadOnly: volume.isReadOnly || mode === 'ro' });
    }
  }
  for (const item of member.service.get('volumes')?.items() ?? []) {
    const target = item.get('target');
    if (target === undefined) throw item.error('it needs a "target": the path in the container');
    volumes.set(normalize(target.text()), { item, owner: member, isReadOnly: false });
  }
  return volumes;
}

function tmpfsOf(item: Field, target: string, readOnly: boolean): string {
  const [size, mode] = ['size', 'mode'].map((key) => item.get('tmpfs')?.get(key));
  const options = [
    ...(readOnly ? ['ro'] : []),
    ...(size === undefined ? [] : [`size=${parseBytes(size)}`]),
    ...(mode === undefined ? [] : [`mode=${mode.number().toString(8)}`]),
  ];
  return options.length === 0 ? target : `${target}:${options.join(',')}`;
}

const bindMounts = (member: Member, app: App, field: Field, place: Place): readonly Item[] =>
  isCommitPath(field) ? commitMounts(member, app, field, place) : [bindOf(member, app, field, place)];
