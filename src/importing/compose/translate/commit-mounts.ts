// Bind mounts of relative paths in a commit, whose checkout is temporary and on no node. Committed files are sent with the
// app. Any other path is for data, and becomes a volume that is named after it, so that the next commit finds it.

import { limits } from '../../../lib/limits.ts';
import { isWithin, join, relative } from '../../../lib/posix-path.ts';
import { utf8Bytes } from '../../../lib/utf8.ts';
import { replacedBy } from '../../../model/volumes/conversion.ts';
import { showsPassword } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { type File, type Mount, type Place, storedFile } from './host-paths.ts';

/** Of one mounted directory whose files become secrets or settings. */
const filesMax = 32;

const imageHint = 'copy it into the image with a Dockerfile';

const notPasted = (field: Field): Error =>
  field.error(
    `a pasted file does not bring ${field.text()} along: use "configs" with "content", an absolute path on the node, or a git repository`,
  );

/** Throws INVALID, with file and line. */
export function commitMounts(
  member: Member,
  app: App,
  field: Field,
  place: Place,
): readonly (Mount | File)[] {
  const { disk } = app.project;
  const source = sourceOf(field);
  if (disk.kind === 'pasted' && (place.readOnly === true || /[^/]\.\w+$|file$/.test(source)))
    throw notPasted(field);
  if (disk.isFile(source)) {
    if (place.readOnly !== true) member.draft.say(`${source} comes from the commit, and keeps no changes.`);
    return [(place.readOnly === true ? committedFile : storedText)(member, app, field, place.target)];
  }
  const files = disk.filesBelow(source);
  if (files.length === 0) return [dataVolume(member, app, source, place)];
  if (place.readOnly !== true) {
    throw field.error(
      `${source} has committed files, and what is written there would be lost: mount it with :ro, or remove its files from the repository to keep it in a volume`,
    );
  }
  if (travels(member, app, place.target)) return [sentFiles(app, field, place.target)];
  if (files.length > filesMax) throw field.error(`${source} has more than ${filesMax} files: ${imageHint}`);
  return files.map((file) =>
    storedText(member, app, field.part(file), join(place.target, relative(source, file))),
  );
}

/** The file that `field` names, at `path` in the container. Throws INVALID. */
export const committedFile = (member: Member, app: App, field: Field, path: string): Mount | File =>
  app.project.disk.isFile(sourceOf(field)) && travels(member, app, path)
    ? sentFiles(app, field, path)
    : storedText(member, app, field, path);

/** A service that has these files as secrets or settings keeps that form (S1 of storage.ts). */
const travels = ({ draft }: Member, { project, storage }: App, target: string): boolean =>
  project.disk.kind === 'commit' &&
  storage.serviceNamed(draft.name)?.filePaths.some((path) => isWithin(path, [target])) !== true;

function sentFiles({ project }: App, field: Field, target: string): Mount {
  const source = sourceOf(field);
  const obstacle = project.disk.whyNotSent(source, []);
  if (obstacle !== undefined)
    throw field.error(`${source} cannot travel with the app: ${obstacle}; ${imageHint}`);
  return { files: source, target };
}

function storedText({ title, draft }: Member, app: App, field: Field, path: string): File {
  const { disk } = app.project;
  const source = sourceOf(field);
  if (disk.kind === 'pasted') throw notPasted(field);
  if (!disk.isFile(source)) throw field.error(`the commit has no file ${source}`);
  const data = disk.smallTextAt(source, limits.settingBytesMax);
  if (data === undefined) throw field.error(`${source} is large, binary or executable: ${imageHint}`);
  const isSecret = data !== '' && utf8Bytes(data) <= limits.secretBytesMax;
  const file = storedFile(app, { title: `${title} ${path}`, path, data, isSecret });
  if (file.secret === undefined && showsPassword(data))
    draft.say(`${source} looks private, and is sent as a setting, which is not encrypted.`);
  return file;
}

function sourceOf(field: Field): string {
  const source = field.filePath();
  if (!field.place.origin.disk.isOutside(source)) return source;
  throw field.error(
    `${field.text()} leads out of the repository: use a named volume, or an absolute path on the node`,
  );
}

/** Paths below one directory share a volume, so that `./data` contains `./data/uploads`. */
function dataVolume({ draft }: Member, app: App, source: string, place: Place): Mount {
  // `orion start` names a volume after the whole path.
  const replacement = app.storage.replacementOf(source);
  const converted = replacement && replacedBy(replacement, source);
  if (converted !== undefined) {
    app.storage.volumeByKey.set(source, converted.volume);
    return { ...converted, ...place };
  }
  const [, top = '', subPath] =
    /^((?:\.\.\/)*[^/]*)(?:\/(.+))?$/s.exec(relative(app.project.directory, source)) ?? [];
  const volume = app.volumeNames.of(`./${top}`, { hasDigest: true });
  const { cluster, storage } = app;
  storage.volumeByKey.set(source, volume);
  if (cluster?.volumes.has(volume) !== true) {
    const earlier = [...(cluster?.mountSources ?? [])].find((path) =>
      path.endsWith(join('/', top, subPath ?? '')),
    );
    // Replacing a mount of this service needs consent (importing/losses.ts), which an edit would preclude.
    const isOwn = storage.serviceNamed(draft.name)?.mounts.some((mount) => mount.source === earlier) === true;
    if (earlier === undefined || (isOwn && app.project.disk.kind === 'commit'))
      draft.say(
        `${source} is ${app.project.disk.kind === 'commit' ? 'not in the commit: it is ' : ''}kept in the new volume ${volume}.`,
      );
    else
      draft.todo(
        `The app keeps data in ${earlier}, which the volume ${volume} does not have. To keep using it, write that path instead of ${source}.`,
      );
  }
  return { volume, ...place, ...(subPath !== undefined && { subPath }) };
}
