// The top-level `volumes` of a project. Each becomes a volume of orion, unless its driver makes it a path.

import { isWithin, join } from '../../../lib/posix-path.ts';
import { nameFrom } from '../../../model/names.ts';
import type { Share } from '../../../model/services/container-schema.ts';
import { localPathLabel } from '../../../model/volumes/conversion.ts';
import type { Field } from '../load/field.ts';
import { type App, definitionOf, externalNameOf, mayUseMountOptions, type Member } from './app.ts';
import { directoryFor, isOnEveryNode } from './every-node.ts';
import type { Mount, Place } from './host-paths.ts';
import { validName } from './names.ts';
import { protectCommandOf } from './node-data.ts';
import { shareOf, type SharePlace } from './shares.ts';

/** A mount, a share, an entry of `tmpfs`, or the field of a path and the place at which it is bound. */
type Named = Mount | Share | { readonly tmpfs: string } | { readonly path: Field; readonly place: Place };

export function namedMount(member: Member, app: App, source: Field, written: SharePlace): Named {
  const { subPath, noCopy: _noCopy, ...place } = written;
  const { project, findings, volumeNames, storage } = app;
  const key = source.text();
  const definition = definitionOf(project, 'volumes', source);
  const external = externalNameOf(definition, key);
  const globalName = external ?? definition.get('name')?.text();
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
    const path = definition.part(join(device, subPath ?? ''));
    storage.volumeByKey.set(key, storage.replacementOf(path.filePath())?.volume);
    return { path, place: { ...place, ...(readOnly && { readOnly }) } };
  }
  if (driver !== 'local' || options.size > 0) {
    // A shared source is never created, so the service cannot start on an empty directory.
    const path = `/mnt/${volumeNames.of(key)}`;
    // S1 of storage.ts.
    const isMounted = storage.services.some(({ mounts }) =>
      mounts.some((one) => isWithin(one.source, [path])),
    );
    const mayShare = driver === 'local' && device !== undefined && !isMounted && mayUseMountOptions(app);
    if (mayShare && type === 'tmpfs' && usersOf(app, key).length === 1)
      return { tmpfs: `${place.target}:${['exec', flags || []].flat().join(',')}` };
    const share = mayShare ? shareOf(member, app, { key, type, device, options: flags }, written) : undefined;
    const mount = { source: join(path, subPath ?? ''), ...place, shared: true } as const;
    if (storage.isLocal(source.filePath()))
      member.draft.label(localPathLabel(share?.device ?? mount.source), 'true');
    if (share !== undefined) return share;
    const shownFlags = flags.replaceAll(/(pass\w*=)[^,]*/g, '$1...');
    const remote =
      device?.startsWith(':') === true ? `${/addr=([^,]*)/.exec(flags)?.[1] ?? ''}${device}` : device;
    const how =
      driver === 'local'
        ? `: mount -t ${type}${flags === '' ? '' : ` -o ${shownFlags}`} ${remote} ${path}`
        : ` (driver ${driver}).`;
    findings.todo(`orion does not mount the volume ${key}. Mount it at ${path} on the nodes${how}`);
    return mount;
  }
  const engineName = globalName ?? `${project.name}_${key}`;
  const volume = storage.volumeByKey.get(key) ?? nameOf(app, key, globalName);
  if (isOnEveryNode(member) && usersOf(app, key).every(isOnEveryNode))
    return { source: join(directoryFor(member, app, volume), subPath ?? ''), ...place };
  storage.volumeByKey.set(key, volume);
  storage.engineVolumes.set(volume, engineName);
  report(app, { key, volume, engineName, isExternal: external !== undefined });
  return { volume, ...place, ...(subPath !== undefined && { subPath }) };
}

const usersOf = ({ members }: App, key: string): readonly Member[] =>
  [...members.values()].filter(({ service }) =>
    service
      .get('volumes')
      ?.items()
      .some((item) => item.get('source')?.text() === key),
  );

/** In Compose, `name` and `external` mean the same volume in every project. A volume that already exists as PROJECT-KEY keeps that name. */
function nameOf(
  { project, cluster, volumeNames, storage, adapts }: App,
  key: string,
  globalName: string | undefined,
): string {
  const own = volumeNames.of(key);
  if (cluster?.volumes.has(own) === true) return own;
  // Another project may have named it as external, and have been first.
  if (globalName === undefined) return storage.filledFrom(`${project.name}_${key}`)?.name ?? own;
  const isAnonymous = adapts && /^[0-9a-f]{64}$/.test(globalName);
  const name = storage.filledFrom(globalName)?.name ?? (isAnonymous ? own : validName(globalName));
  const isOfOtherKey = (project.model.get('volumes')?.entries() ?? []).some(
    ([other]) => other !== key && volumeNames.of(other) === name && globalName !== `${project.name}_${other}`,
  );
  const isTaken = (storage.engineVolumes.get(name) ?? globalName) !== globalName;
  return isOfOtherKey || isTaken ? own : name;
}

interface NamedVolume {
  readonly key: string;
  readonly volume: string;
  readonly engineName: string;
  readonly isExternal: boolean;
}

function report(app: App, { key, volume, engineName, isExternal }: NamedVolume): void {
  const { project, cluster, findings, storage } = app;
  const { owner = storage.app, isImported = false, hasData = false } = storage.volumeNamed(volume) ?? {};
  // Where the import of earlier releases kept its data.
  const earlier = `/srv/${nameFrom(project.name)}/${nameFrom(key)}`;
  if (cluster?.mountSources.has(earlier) === true) {
    return findings.todo(
      `A service keeps data in ${earlier}, which the volume ${volume} does not have. To keep using it, write that path instead of ${key}.`,
    );
  }
  if (storage.services.some(({ volumes }) => volumes.includes(volume))) return;
  if (owner !== storage.app) {
    return findings.add(
      isImported ? 'check' : 'todo',
      `The volume ${volume} belongs to ${owner}. The two apps share its data, and run on one node. For a volume of its own, give ${key} another name.`,
    );
  }
  // The plan of an adoption precedes the decision, and counts on a copy of each volume.
  if (hasData || (storage.protection?.filled?.has(volume) ?? app.adapts)) return;
  // With a cluster, the nodes are searched for the data of Compose. A manifest does not get it.
  const command = cluster === undefined ? protectCommandOf(app) : undefined;
  const hint = command ?? `orion volume import ${volume} --from NODE:docker:${engineName}`;
  if (isExternal) {
    findings.todo(
      `The external volume ${engineName} belongs to Docker, and its data is not in the new volume ${volume}. To copy that data, stop its containers and run: ${hint}`,
    );
  } else if (cluster === undefined) {
    findings.say(
      `The volume ${volume} is new: it has no data of Compose's volume ${engineName}, or of ${earlier} from an earlier import. \`${hint}\` copies such data.`,
    );
  }
}
