// Bind mounts. Compose runs on the machine that has its file, but an app may run on any node. So a path becomes a volume, travels with
// the app, or stays a path of the node, with a comment.

import { limits } from '../../../lib/limits.ts';
import { isWithin, join, relative } from '../../../lib/posix-path.ts';
import { utf8Bytes } from '../../../lib/utf8.ts';
import { nodeLabel } from '../../../model/data-facts.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { isDataMount } from '../../../model/services/binding.ts';
import type { Mount as NodeMount } from '../../../model/services/container-schema.ts';
import type { FileOrigin, MountedArchive } from '../../../model/services/mounted-files-schema.ts';
import { siteLevel } from '../../../model/services/site-schema.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import {
  localPathLabel,
  replacedBy,
  type Replacement,
  usesOriginalLabel,
} from '../../../model/volumes/conversion.ts';
import { showsPassword } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { isOptionalPath } from './optional.ts';
import { outsideFilesOf } from './outside-files.ts';

export interface Mount extends Pick<NodeMount, 'optional' | 'relabel' | 'propagation'> {
  readonly source?: string;
  readonly volume?: string;
  readonly files?: string | MountedArchive;
  readonly origin?: FileOrigin | undefined;
  readonly privileged?: true | undefined;
  readonly target: string;
  readonly readOnly?: boolean;
  readonly shared?: true;
  readonly remote?: true;
  readonly subPath?: string;
  readonly exclude?: readonly string[];
}

export interface File {
  readonly secret?: string | undefined;
  readonly setting?: string | undefined;
  readonly path: string;
}

export type Place = Pick<Mount, 'target' | 'readOnly'>;

/** A mount of a path. What it becomes depends on the other mounts of the app. */
export interface Bind {
  readonly member: Member;
  /** Absolute. */
  readonly hostPath: string;
  /** It was written as a relative path, or is in the project's directory. */
  readonly isInProject: boolean;
  readonly place: Place;
  /** It must not be stored without encryption. */
  readonly isSecret: boolean;
  /** They apply while it stays a path of the node. */
  readonly options?: Pick<Mount, 'relabel' | 'propagation'>;
}

const engineSocket = /\/(?:docker|podman)\.sock$/;

/** Whether `field` is a path in a commit or a pasted file, not on a node. */
export const isCommitPath = (field: Field): boolean =>
  field.place.origin.disk.kind !== 'directory' && !field.text().startsWith('/');

export function bindOf(member: Member, { storage }: App, field: Field, place: Place, isSecret = false): Bind {
  const hostPath = field.filePath();
  const isInProject = !field.text().startsWith('/') || storage.isInProject(hostPath);
  return { member, hostPath, isInProject, place, isSecret };
}

/** The mount that `bind` becomes, followed by those that it implies. `written`: the paths to which services of the app write. */
export function mountsOfBind(bind: Bind, written: readonly string[], app: App): readonly (Mount | File)[] {
  if (isSystemPath(bind.hostPath))
    return [{ ...(optionalMount(bind, app) ?? systemMount(bind, app)), ...bind.options }];
  const below = written.filter((path) => path !== bind.hostPath && isWithin(path, [bind.hostPath]));
  const inner = [...below, ...sharedBelow(bind, written, app)];
  const own =
    volumeMount(bind, app) ??
    keptMount(bind, app) ??
    sentMount(bind, { written, inner }, app) ??
    optionalMount(bind, app) ??
    nodeMount(bind, app);
  return [
    'source' in own ? { ...own, ...bind.options } : own,
    ...('target' in own ? innerMounts(bind, own, inner, app) : []),
  ];
}

/** S3 of storage.ts. The originals below `bind` whose volumes it shows, besides those of `written`. It reports the others. */
function sharedBelow(bind: Bind, written: readonly string[], app: App): readonly string[] {
  const { member, hostPath, place } = bind;
  const { storage } = app;
  const { volumes = [], volumeTargets = [] } = storage.serviceNamed(member.draft.name) ?? {};
  const isNew =
    existingMountOf(bind, app) === undefined &&
    !volumes.includes(storage.replacementOf(hostPath)?.volume ?? '');
  const all = storage
    .replacedBelow(hostPath)
    .filter(({ path }) => !written.includes(path) && !storage.isLocal(path));
  const isShown = ({ path }: Replacement): boolean =>
    volumeTargets.includes(join(place.target, relative(hostPath, path)));
  const shared = all.filter((one) => (isNew ? one.mayShare : isShown(one)));
  const hidden = all.filter((one) => !shared.includes(one));
  if (hidden.length > 0)
    member.draft.say(
      `In ${storage.titleOf(hostPath)}, it does not see the current files of ${hidden.map(({ path, volume }) => `${path} (now the volume ${volume})`).join(', ')}. To share such a volume, mount its path, too.`,
      'mounts',
    );
  if (isNew && shared.length > 0 && place.readOnly !== true)
    member.draft.say(
      `No hard link can lead into or out of ${shared.map(({ path }) => path).join(', ')}.`,
      'mounts',
    );
  return shared.map(({ path }) => path);
}

/** A mounted directory must show the written paths below it. One that is now stored elsewhere needs a mount of its own. */
function innerMounts(bind: Bind, outer: Mount, inner: readonly string[], app: App): readonly Mount[] {
  const placeOf = ({ volume, files }: Mount): Mount['files'] => volume ?? files;
  return inner.flatMap((hostPath) => {
    const place = { ...bind.place, target: join(bind.place.target, relative(bind.hostPath, hostPath)) };
    const mount = volumeMount({ ...bind, hostPath, place }, app) ?? { source: hostPath, ...place };
    return placeOf(mount) === placeOf(outer) ? [] : mount;
  });
}

/** The flags with which the service in the cluster mounts this path. Undefined if it does not mount it. */
const existingMountOf = (
  { member, hostPath }: Bind,
  { storage }: App,
): Pick<Mount, 'shared' | 'remote'> | undefined => {
  const known = storage.serviceNamed(member.draft.name)?.mounts.find(({ source }) => source === hostPath);
  return known && { ...(known.shared && { shared: true }), ...(known.remote && { remote: true }) };
};

/** Whether the service in the cluster has this file as a secret or setting. */
const isStoredFile = ({ member, place }: Bind, { storage }: App): boolean =>
  storage.serviceNamed(member.draft.name)?.filePaths.includes(place.target) === true;

/** Whether the mount is translated as in release 0.3.0 (S1 of storage.ts). */
function keepsForm(bind: Bind, app: App): boolean {
  const { storage } = app;
  return isStoredFile(bind, app) || (!storage.reviewsAll && existingMountOf(bind, app) !== undefined);
}

const optionalMount = ({ member, hostPath: source, place }: Bind, app: App): Mount | undefined =>
  isOptionalPath(member, app, source) ? { source, ...place, optional: true } : undefined;

function systemMount(bind: Bind, app: App): Mount {
  const { member, hostPath: source, place } = bind;
  if (engineSocket.test(source)) {
    member.draft.info(
      `${source} gives it control of its node, and needs the role admin. It gets the socket of its node's engine. Only orion may replace orion's containers.`,
      'mounts',
    );
  }
  if (keepsForm(bind, app)) return { source, ...place, ...existingMountOf(bind, app) };
  const isBinding = isDataMount({
    source,
    target: place.target,
    ...(place.readOnly === true && { readOnly: true }),
  });
  return { source, ...place, ...(isBinding && { shared: true }) };
}

function volumeMount(bind: Bind, app: App): Mount | undefined {
  const { member, hostPath, place } = bind;
  const { storage } = app;
  const replacement = storage.replacementOf(hostPath);
  const part = replacement && replacedBy(replacement, hostPath);
  if (replacement === undefined || part === undefined) return undefined;
  const isUsed = storage.serviceNamed(member.draft.name)?.volumes.includes(part.volume) === true;
  if (storage.isLocal(hostPath)) {
    member.draft.label(usesOriginalLabel, 'true');
    if (isUsed)
      member.draft.todo(
        `${storage.titleOf(hostPath)} is in x-orion.local, so it returns to that path, which may lack the data of the volume ${part.volume}. \`orion volume export ${part.volume}\` gets that data.`,
        'mounts',
      );
    return undefined;
  }
  // This service kept using the original after another app converted it, so the volume lacks its writes.
  if (
    storage.isForeign(part.volume) &&
    !isUsed &&
    !storage.reviewsAll &&
    existingMountOf(bind, app) !== undefined
  )
    return undefined;
  if (!isUsed) reportSwitch(bind, replacement, app);
  storage.volumeByKey.set(hostPath, part.volume);
  return { ...part, ...place };
}

/** For a service that begins to mount a volume which has replaced its path earlier. */
function reportSwitch(bind: Bind, { volume, path }: Replacement, app: App): void {
  const { project, storage } = app;
  const { draft } = bind.member;
  const { owner = storage.app, hasData = false, original } = storage.volumeNamed(volume) ?? {};
  const title = storage.titleOf(path);
  const isOriginal = original?.path === path || storage.protection?.recognised?.has(bind.hostPath) === true;
  const isOtherProject =
    storage.services.length === 0 && !isOriginal && project.disk.contentAt(path) === 'files';
  if (hasData && (existingMountOf(bind, app) !== undefined || isOtherProject)) {
    draft.todo(
      `It would mount the existing volume ${volume} in place of ${title}, and no longer see the files there. To keep them, list the path in x-orion.local.`,
      'mounts',
    );
  } else if (owner !== storage.app) {
    draft.say(
      `${title} has become the volume ${volume} of ${owner}, which it mounts instead. The two apps run on one node.`,
      'mounts',
    );
  }
}

const keptMount = (
  { member, hostPath, place }: Bind,
  { project, running, storage }: App,
): Mount | File | undefined =>
  running.has(member.draft) && place.readOnly === true && project.disk.contentAt(hostPath) === 'nothing'
    ? running.keptFile(member.draft, place.target, storage.titleOf(hostPath))
    : undefined;

/** Read-only files of the project travel with the app, and some others do (outside-files.ts). */
function sentMount(
  bind: Bind,
  { written, inner }: Readonly<Record<'written' | 'inner', readonly string[]>>,
  app: App,
): Mount | undefined {
  const { member, hostPath, isInProject, place, isSecret } = bind;
  const { project, cluster, storage } = app;
  const isInDirectory = isInProject && isWithin(hostPath, [project.directory]);
  if (place.readOnly !== true || keepsForm(bind, app)) return undefined;
  const access = isInDirectory ? {} : outsideFilesOf(bind, app);
  if (access === undefined) return undefined;
  if (isWithin(hostPath, written) || storage.isWrittenByOthers(hostPath)) return undefined;
  if (storage.isLocal(hostPath) || storage.hasLocalWithin(hostPath)) return undefined;
  // An insecure cluster would show a secret to everyone, so the default protection does not send one.
  const isAgreed = storage.isProtectAsked || storage.serviceNamed(member.draft.name) !== undefined;
  if (isSecret && cluster?.isSecure !== true && !(storage.isProtected && isAgreed)) return undefined;
  if (project.disk.contentAt(hostPath) === 'nothing') return undefined;
  const exclude = inner.map((path) => relative(hostPath, path));
  const obstacle = project.disk.whyNotSent(hostPath, exclude);
  if (obstacle !== undefined) {
    member.draft.say(`${storage.titleOf(hostPath)} does not travel with the app: ${obstacle}.`, 'mounts');
    return undefined;
  }
  storage.sent.add(storage.titleOf(hostPath));
  member.draft.note('Its read-only files are read at each start, and travel with it.', 'mounts');
  const more = exclude.length > 0 ? { exclude } : originOf(bind, app);
  return { files: hostPath, target: place.target, ...more, ...access };
}

/** A mount of a path that contains a converted one would keep that volume in use. */
function originOf({ hostPath, options }: Bind, { project, cluster, storage }: App): Pick<Mount, 'origin'> {
  const node = storage.protection?.localNode;
  const isUnderstood = levelIn(cluster?.stacks) >= siteLevel;
  if (node === undefined || !isUnderstood || storage.replacedBelow(hostPath).length > 0) return {};
  const path = project.disk.realPathOf(hostPath);
  return {
    origin: {
      node,
      path,
      ...(path !== hostPath && { link: hostPath }),
      ...(options?.relabel && { relabel: options.relabel }),
    },
  };
}

function nodeMount(bind: Bind, app: App): Mount | File {
  const { member, hostPath: source, isInProject, place } = bind;
  const { storage } = app;
  if (!storage.volumeByKey.has(source)) storage.volumeByKey.set(source, undefined);
  if (storage.isLocal(source) || storage.hasLocalWithin(source))
    member.draft.label(localPathLabel(source), 'true');
  const fate = storage.fateOf(source);
  const form =
    fate?.kind === 'remote' ? ({ shared: true, remote: true } as const) : existingMountOf(bind, app);
  if (form?.shared === true) return { source, ...place, ...form };
  const replaced =
    form === undefined && !storage.isLocal(source) ? storage.replacedSomewhere(source) : undefined;
  if (replaced !== undefined)
    member.draft.todo(
      `On ${replaced.original?.node}, ${source} has become the volume ${replaced.name}. To share its data, start this project on that node. For a directory of its own, list the path in x-orion.local.`,
      'mounts',
    );
  if (isInProject) return smallFile(bind, app) ?? localMount(bind, app);
  if (place.readOnly === true)
    member.draft.note(
      `It runs only on nodes that have ${source}: orion creates no read-only source.`,
      'mounts',
    );
  return { source, ...place };
}

/** The form in which release 0.3.0 sent a text file that no node has. */
function smallFile(bind: Bind, app: App): File | undefined {
  const { member, hostPath: source, place, isSecret } = bind;
  const { project, cluster } = app;
  const { title, draft } = member;
  if (
    isSecret ||
    place.readOnly !== true ||
    !(isStoredFile(bind, app) || cluster?.localNodes.kind === 'none')
  )
    return undefined;
  const data = project.disk.smallTextAt(source, limits.settingBytesMax);
  if (data === undefined) return undefined;
  const fitsSecret = utf8Bytes(data) <= limits.secretBytesMax;
  const file = storedFile(app, {
    title: `${title} ${place.target}`,
    path: place.target,
    data,
    isSecret: fitsSecret,
  });
  if (file.secret !== undefined) draft.info(`${source} is sent as a secret.`);
  else if (project.disk.isPrivate(source) || showsPassword(data)) {
    draft.todo(
      `${source} looks private, but would be sent as a setting, which everyone who can read the cluster sees. Copy it to the nodes instead, and mount it from a path outside the project.`,
    );
  } else draft.say(`${source} is sent as a setting, which is not encrypted.`);
  return file;
}

/** For a path next to the Compose file, which the node needs. */
function localMount(bind: Bind, app: App): Mount {
  const { member, hostPath: source, place } = bind;
  const { project, cluster, storage } = app;
  const { draft, placement } = member;
  const isReadOnly = place.readOnly === true;
  const content = project.disk.contentAt(source);
  const localNodes = cluster?.localNodes;
  const isOnNode = localNodes !== undefined && localNodes.kind !== 'none';
  const node = storage.isProtected ? undefined : storage.serviceNamed(draft.name)?.labelledNode;
  if (node !== undefined) placement['labels'] = { [nodeLabel]: node };
  const isKnown = cluster?.mountSources.has(source) === true;
  if (content === 'nothing' && isReadOnly) {
    const isWritten = [...storage.written].some((path) => isWithin(source, [path]));
    draft.add(
      isOnNode && !isKnown && !isWritten ? 'todo' : 'check',
      `${source} does not exist, and orion creates no read-only source: create it on the node.`,
      'mounts',
    );
  } else if (isOnNode || (content !== 'files' && !isReadOnly)) {
    draft.note(
      `${source} is a path on its node${isOnNode ? '' : ', which may be another machine'}.`,
      'mounts',
    );
  } else if (cluster === undefined) {
    draft.say(
      `${source} is not uploaded. Unless the app runs on this machine, copy it to the same path on its node first.`,
      'mounts',
    );
  } else {
    // Only the first start of a writable mount would create an empty directory. Any other start fails without it.
    draft.add(
      isReadOnly || isKnown ? 'check' : 'todo',
      `${source} is on this machine, which is not a node. The nodes need a copy at the same path.`,
      'mounts',
    );
  }
  return { source, ...place };
}

/** A file in the container with `data`. It is a secret if it `isSecret` and the cluster keeps secrets. */
export function storedFile(
  { cluster, stored, valueNames }: App,
  {
    title,
    path,
    data,
    isSecret,
  }: { readonly title: string; readonly path: string; readonly data: string; readonly isSecret: boolean },
): File {
  const kind = isSecret && cluster?.isSecure !== false ? 'secret' : 'setting';
  const name = valueNames.of(title);
  stored.set(name, { kind, name, data });
  return { [kind]: name, path };
}
