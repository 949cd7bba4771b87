// `volumes`, `volumes_from` and `tmpfs` of a service. Named and anonymous volumes become volumes of orion.

import { join, normalize } from '../../../lib/posix-path.ts';
import { nameFrom } from '../../../model/names.ts';
import type { Field } from '../load/field.ts';
import { type App, definitionOf, externalNameOf, type Member } from './app.ts';
import { commitMounts } from './commit-mounts.ts';
import { filesOf } from './files.ts';
import { type File, hostMount, isCommitPath, type Mount, type Place } from './host-paths.ts';
import { parseBytes } from './units.ts';

export function setMounts(member: Member, app: App): void {
  const { service, draft, container } = member;
  const tmpfs = [...(service.get('tmpfs')?.texts() ?? [])];
  const all: (Mount | File)[] = [];
  for (const [target, { item, owner, isReadOnly }] of volumesOf(member, app)) {
    const type = item.get('type')?.text() ?? 'volume';
    const source = item.get('source');
    const readOnly = item.get('read_only')?.flag() === true || isReadOnly;
    const place = { target, ...(readOnly && { readOnly }) };
    if (type === 'tmpfs') tmpfs.push(tmpfsOf(item, target, readOnly));
    else if (type === 'bind' && source !== undefined) all.push(...bindMounts(member, app, source, place));
    else if (type !== 'volume') {
      item.accept();
      draft.todo(`Left out: the mount of type ${type} at ${target}.`);
    } else if (source === undefined || source.text() === '') {
      const volume = app.volumeNames.of(`${owner.title} ${target}`, { hasDigest: true });
      draft.note(`The anonymous volume at ${target} is now ${volume}, which its replicas share.`, 'mounts');
      all.push({ volume, ...place });
    } else
      all.push(
        ...namedMounts(member, app, source, {
          ...place,
          subPath: item.get('volume')?.get('subpath')?.text(),
        }),
      );
  }
  all.push(...filesOf(member, app));
  const mounts = all.filter((one) => 'target' in one);
  const files = all.filter((one) => 'path' in one);
  if (mounts.length > 0) draft.set('mounts', mounts);
  if (files.length > 0) draft.set('files', files);
  container['tmpfs'] = tmpfs;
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

const bindMounts = (member: Member, app: App, field: Field, place: Place): readonly (Mount | File)[] =>
  isCommitPath(field) ? commitMounts(member, app, field, place) : [hostMount(member, app, field, place)];

function namedMounts(
  member: Member,
  app: App,
  source: Field,
  { subPath, ...place }: Pick<Mount, 'target' | 'readOnly'> & { readonly subPath: string | undefined },
): readonly (Mount | File)[] {
  const { project, cluster, findings, volumeNames } = app;
  const key = source.text();
  const definition = definitionOf(project, 'volumes', source);
  const volume = volumeNames.of(key);
  const external = externalNameOf(definition, key);
  const engineName = external ?? definition.get('name')?.text() ?? `${project.name}_${key}`;
  const driver = definition.get('driver')?.text() ?? 'local';
  const options = new Map(
    definition
      .get('driver_opts')
      ?.entries()
      .map(([name, field]) => [name, field.text()]),
  );
  const { type = 'auto', o: flags = '', device } = Object.fromEntries(options);
  if (driver === 'local' && device !== undefined && /(?:^|,)r?bind(?:,|$)/.test(flags)) {
    const readOnly = place.readOnly === true || /(?:^|,)ro(?:,|$)/.test(flags);
    member.draft.note(`The volume ${key} is the directory ${device}.`, 'mounts');
    return bindMounts(member, app, definition.part(join(device, subPath ?? '')), {
      ...place,
      ...(readOnly && { readOnly }),
    });
  }
  if (driver !== 'local' || options.size > 0) {
    // A shared source is never created, so the service cannot start on an empty directory.
    const path = `/mnt/${volume}`;
    const shownFlags = flags.replaceAll(/(pass\w*=)[^,]*/g, '$1...');
    const remote =
      device?.startsWith(':') === true ? `${/addr=([^,]*)/.exec(flags)?.[1] ?? ''}${device}` : device;
    const how =
      driver === 'local'
        ? `: mount -t ${type}${flags === '' ? '' : ` -o ${shownFlags}`} ${remote} ${path}`
        : ` (driver ${driver}).`;
    findings.todo(`orion does not mount the volume ${key}. Mount it at ${path} on the nodes${how}`);
    return [{ source: join(path, subPath ?? ''), ...place, shared: true }];
  }
  // Where the import of earlier releases kept its data.
  const earlier = `/srv/${nameFrom(project.name)}/${nameFrom(key)}`;
  if (cluster?.mountSources.has(earlier) === true) {
    findings.todo(
      `A service keeps data in ${earlier}, which the volume ${volume} does not have. To keep using it, write that path instead of ${key}.`,
    );
  } else if (external !== undefined) {
    findings.todo(
      `The external volume ${external} belongs to Docker, and its data is not in the new volume ${volume}. To copy that data, stop its containers and run: orion volume import ${volume} --from NODE:docker:${external}`,
    );
  } else if (cluster?.volumes.has(volume) !== true) {
    findings.say(
      `The volume ${volume} is new: it has no data of Compose's volume ${engineName}, or of ${earlier} from an earlier import. \`orion volume import\` copies such data.`,
    );
  }
  return [{ volume, ...place, ...(subPath !== undefined && { subPath }) }];
}
