// Finds what a deployment would take from the running version of an app. Each loss needs the user's consent.
//
// L1. A value is lost if a variable that is not set empties it, or replaces its password. An edit of the file is deliberate.
// L2. A mount is lost if other data takes its place, however that came about.
// L3. In a takeover, the running version comes from other files, so nothing that is missing counts as deliberate.
// L4. The text of a loss contains no value.

import { isWithin } from '../lib/posix-path.ts';
import type { Manifest, ManifestService } from '../model/command.ts';
import type { UnsetUse } from '../model/commit-plan.ts';
import { importLabel } from '../model/import-label.ts';
import { asService, programsIn } from '../model/jobs/jobs.ts';
import { servicePorts } from '../model/network/published-ports.ts';
import type { Job, Service, ServiceSpec } from '../model/objects.ts';
import { normalPath } from '../model/services/binding.ts';
import { isSystemPath } from '../model/services/system-paths.ts';
import { holdsPassword, passwordsOf } from './variable-values.ts';

export interface Loss {
  /** One line. Consent is given to this text. */
  readonly text: string;
  /** `NAME=VALUE` for each variable that would prevent it. VALUE is a placeholder, a path or a reference to a secret. */
  readonly variables: readonly string[];
}

interface Texts {
  readonly old: string;
  readonly value: string;
}

export interface Change {
  /** The services and jobs of the app. */
  readonly running: readonly (Service | Job)[];
  readonly manifests: readonly Manifest[];
  readonly unset: readonly UnsetUse[];
  /** The existing secrets that may get another value. */
  readonly changedSecrets: readonly string[];
  /** The existing settings that the deployment sets, by name. */
  readonly settings: ReadonlyMap<string, Texts>;
  /** An earlier commit was deployed from the same source, even if it has left some programs unchanged. */
  readonly isSuccessor?: boolean;
  /** The volumes that `orion start` fills, by the path that they replace. */
  readonly converted?: ReadonlyMap<string, string | undefined>;
}

/** The two versions of one program. */
interface Versions extends Pick<Change, 'unset' | 'changedSecrets' | 'settings' | 'converted'> {
  readonly before: ServiceSpec;
  readonly after: ServiceSpec;
  readonly isTakeover: boolean;
}

export function lossesOf(change: Change): readonly Loss[] {
  const wanted = change.manifests.flatMap(programsIn);
  const unlisted = change.running.filter(
    ({ metadata }) => !wanted.some(({ name }) => name === metadata.name),
  );
  return wanted.flatMap((program) => {
    const { name, spec: after } = program;
    const old =
      change.running.find(({ metadata }) => metadata.name === name) ??
      unlisted.find(({ spec }) => spec.image !== undefined && spec.image === after.image); // It was renamed.
    if (old === undefined) return [];
    const versions = {
      ...change,
      before: (old.kind === 'Job' ? asService(old) : old).spec,
      after,
      unset: change.unset.filter((use) => use.program === name),
      isTakeover: old.metadata.name === name && isTakeover(old, program, change),
    };
    return [lostVariables, lostWords, lostArguments, lostContents, lostMounts, lostFiles]
      .flatMap((lost) => lost(versions))
      .map(({ text, variables }) => ({ text: `${name}: ${text}`, variables }));
  });
}

function isTakeover(
  { metadata, status }: Service | Job,
  { labels }: ManifestService,
  change: Change,
): boolean {
  const origin = metadata.labels[importLabel];
  if (origin !== labels[importLabel]) return true;
  return origin === undefined && status.commit === undefined && change.isSuccessor !== true;
}

const useOf = ({ unset }: Versions, field: UnsetUse['field'], key = ''): UnsetUse | undefined =>
  unset.find((use) => use.field === field && use.key === key);

/** `value`: what to suggest if one variable is missing. */
function lossOf(text: string, use: UnsetUse | undefined, value = 'VALUE'): Loss {
  const names = use?.variables ?? [];
  return {
    text:
      names.length === 0
        ? text
        : `${text}, because ${names.join(', ')} ${names.length > 1 ? 'are' : 'is'} not set`,
    variables: names.map((name) => `${name}=${names.length > 1 ? 'VALUE' : value}`),
  };
}

const variablesOf = ({ env, secrets }: ServiceSpec): ReadonlyMap<string, string> =>
  new Map(Object.entries({ ...env, ...secrets?.env }));

function lostVariables(versions: Versions): readonly Loss[] {
  const [before, after] = [variablesOf(versions.before), variablesOf(versions.after)];
  const isNewAndEmpty = ({ field, key }: UnsetUse): boolean =>
    field === 'env' && after.get(key) === '' && !before.has(key);
  const renamed = versions.unset.find(isNewAndEmpty);
  const missingFile = versions.unset.find(({ field }) => field === 'env_file');
  return [...before].flatMap(([name, old]) => {
    if (old === '') return [];
    const value = after.get(name);
    const use = useOf(versions, 'env', name) ?? (value === undefined ? renamed : undefined);
    const reference = /^\$\{secrets\.[\w-]+\}$/.test(old) ? old : undefined;
    if (value !== undefined && value !== '')
      return use !== undefined && isDamaged(name, { old, value }, use, versions)
        ? lossOf(`${name} would get another value`, use, reference)
        : [];
    const text = `${name} would be ${value === undefined ? 'removed' : 'empty'}`;
    if (use !== undefined) return lossOf(text, use, reference);
    if (value === undefined && missingFile !== undefined)
      return { text: `${text}, and ${missingFile.key} is missing`, variables: [] };
    // The password of a command is in a variable whose name the import chooses.
    const isRenamed = name.startsWith('SECRET_') && [...after.values()].includes(old);
    return versions.isTakeover && !isRenamed ? lossOf(text, undefined) : [];
  });
}

/** The part of `spec` that `use` goes into. Undefined if it has none, or another function compares it. */
function partOf(
  spec: ServiceSpec,
  { field, key }: UnsetUse,
): { readonly title: string; readonly text: string | undefined } | undefined {
  const { image, command = [], args, health, container } = spec;
  if (field === 'image') return { title: 'its image', text: image ?? '' };
  if (field === 'command') return { title: 'its command', text: [...command, ...args].join(' ') };
  if (field === 'health') return { title: 'its health check', text: health?.ready?.command?.join(' ') };
  if (field === 'label') return { title: `the label ${key}`, text: container?.labels?.[key] };
  if (field !== 'port') return undefined;
  // Without its address, a port is published on all of them.
  const places = servicePorts(spec)
    .filter(({ target }) => target === Number(key))
    .map(({ address = '', publish = '' }) => `${address}:${publish}`);
  return { title: `the published address of port ${key}`, text: places.join(' ') || undefined };
}

function lostWords(versions: Versions): readonly Loss[] {
  return versions.unset.flatMap((use) => {
    const { title, text: old } = partOf(versions.before, use) ?? {};
    const value = partOf(versions.after, use)?.text;
    return old !== undefined && value !== undefined && isDamaged(use.key, { old, value }, use, versions)
      ? lossOf(`${title} would change`, use)
      : [];
  });
}

function lostArguments(versions: Versions): readonly Loss[] {
  return Object.entries(versions.before.dockerfile?.args ?? {}).flatMap(([name, old]) => {
    const use = useOf(versions, 'build_arg', name);
    const value = versions.after.dockerfile?.args?.[name] ?? '';
    return use !== undefined && old !== '' && isDamaged(name, { old, value }, use, versions)
      ? lossOf(`the build argument ${name} would ${value === '' ? 'be empty' : 'get another value'}`, use)
      : [];
  });
}

const fileAt = (
  { files = [], secrets }: ServiceSpec,
  path: string,
): { readonly setting?: string; readonly secret?: string } | undefined =>
  [...files, ...(secrets?.files ?? [])].find((file) => file.path === path);

/** The `configs` and `secrets` of a Compose file. A secret cannot be compared, so any change of it counts. */
function lostContents(versions: Versions): readonly Loss[] {
  const { before, after, unset, settings, changedSecrets } = versions;
  return unset.flatMap((use) => {
    if (use.field !== 'file') return [];
    const [old, next] = [fileAt(before, use.key), fileAt(after, use.key)];
    if (old === undefined || next === undefined) return [];
    const isReplaced = old.secret !== next.secret || old.setting !== next.setting;
    const texts = isReplaced ? undefined : settings.get(next.setting ?? '');
    const isChanged =
      texts === undefined
        ? isReplaced || changedSecrets.includes(next.secret ?? '')
        : texts.old !== texts.value;
    // A default may have replaced a password.
    const isPassword = use.variables.some((name) => holdsPassword(name, 'value'));
    const isLost = isPassword || (texts === undefined ? use.isEmpty : isDamaged('', texts, use, versions));
    return isChanged && isLost ? lossOf(`the file ${use.key} would change`, use) : [];
  });
}

/** Whether the variables of `use` explain the change of a value, rather than an edit of the text around them (L1). */
function isDamaged(
  name: string,
  { old, value }: Texts,
  use: UnsetUse,
  { isTakeover, changedSecrets }: Versions,
): boolean {
  const isPasswordChanged =
    changedSecrets.some((secret) => old.includes(`\${secrets.${secret}}`)) ||
    passwordsOf(name, old).some((password) => !passwordsOf(name, value).includes(password));
  if (isPasswordChanged && use.hasOwnPassword !== true) return true;
  return old !== value && (isTakeover || (use.isEmpty && isSubsequence(value, old)));
}

function isSubsequence(part: string, whole: string): boolean {
  let found = 0;
  for (let at = 0; at < whole.length; at += 1) if (whole[at] === part[found]) found += 1;
  return found === part.length;
}

interface Data {
  /** Undefined for the volume of a process. */
  readonly target: string | undefined;
  /** Identifies the data. */
  readonly title: string;
  readonly path?: string;
  readonly volume?: string;
  /** It is read-only, a path of the system, or a VOLUME of the image, which returns by itself. */
  readonly mayGo: boolean;
}

const dataOf = ({ mounts = [], volumes = [] }: ServiceSpec): readonly Data[] => [
  ...mounts.map(({ source, target, readOnly }) => ({
    target: normalPath(target),
    title: normalPath(source),
    path: source,
    mayGo: readOnly === true || isSystemPath(source),
  })),
  ...volumes.map(({ volume, target, subPath, readOnly, fromImage }) => ({
    target: target && normalPath(target),
    title: `${subPath === undefined ? '' : `${subPath} in `}the volume ${volume}`,
    volume,
    mayGo: readOnly === true || fromImage === true,
  })),
];

function lostMounts(versions: Versions): readonly Loss[] {
  const { isTakeover, converted } = versions;
  const [before, after] = [dataOf(versions.before), dataOf(versions.after)];
  const isSame = (old: Data, next: Data): boolean =>
    old.title === next.title || (next.volume !== undefined && converted?.get(old.path ?? '') === next.volume);
  const added = after.find((next) => !next.mayGo && !before.some((old) => isSame(old, next)));
  return before.flatMap((old) => {
    if (old.path !== undefined && isSystemPath(old.path)) return [];
    const next = after.find(({ target }) => target !== undefined && target === old.target);
    if (next === undefined) {
      const isLost =
        !old.mayGo && (isTakeover || added !== undefined) && !after.some((one) => isSame(old, one));
      return isLost ? lossOf(`${old.title} would no longer be mounted`, undefined) : [];
    }
    const use = useOf(versions, 'mount', old.target);
    const isOtherFile = old.mayGo && old.path !== undefined && next.path !== undefined;
    if (isSame(old, next) || (isOtherFile && !isTakeover && use === undefined)) return [];
    return lossOf(`${old.target} would be ${next.title} instead of ${old.title}`, use, valueFor(old, use));
  });
}

/** The value that would bring a directory back, such as `/srv` for `/srv/db` and `${DIR}/db`. */
function valueFor({ path }: Data, use: UnsetUse | undefined): string | undefined {
  const suffix = use?.suffix;
  if (suffix === undefined || path?.endsWith(suffix) !== true) return undefined;
  return path.slice(0, path.length - suffix.length);
}

/** The paths in the container of the files that the cluster distributes. */
const filePathsOf = ({ mountedFiles = [], files = [], secrets }: ServiceSpec): readonly string[] => [
  ...mountedFiles.map(({ target }) => target),
  ...[...files, ...(secrets?.files ?? [])].map(({ path }) => path),
];

/** A mounted path that a commit lacks, such as an ignored configuration file, becomes an empty volume. */
function lostFiles({ before, after }: Versions): readonly Loss[] {
  const kept = filePathsOf(after);
  const gone = filePathsOf(before).filter((path) => !isWithin(path, kept));
  const mounted = new Set(dataOf(before).map(({ target }) => target));
  return (after.volumes ?? []).flatMap(({ volume, target, readOnly }) => {
    if (target === undefined || readOnly !== true || mounted.has(normalPath(target))) return [];
    return gone.some((path) => isWithin(path, [target]))
      ? lossOf(`${target} would be the volume ${volume} instead of the project's files`, undefined)
      : [];
  });
}

export const lossesText = (losses: readonly Loss[]): string =>
  ['this would take values or data from the running version:', ...losses.map(({ text }) => `  ${text}`)].join(
    '\n',
  );

/** Each variable once. */
export const variablesFor = (losses: readonly Loss[]): readonly string[] => [
  ...new Map(losses.flatMap(({ variables }) => variables).map((one) => [one.split('=')[0], one])).values(),
];
