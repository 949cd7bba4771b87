// `mounts` of a service or job. A manifest lists directories of the node, volumes and local files together. They are stored apart,
// because clients expect a `source` in each of `mounts`.

import { z } from 'zod';
import { present } from '../../lib/assert.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import { nameSchema } from '../name-schema.ts';
import type { ServiceSpec } from '../objects.ts';
import { normalPath } from '../services/binding.ts';
import { type Mount, mountSchema } from '../services/container-schema.ts';
import {
  fileOriginSchema,
  mountedArchiveSchema,
  privilegedFilesSchema,
} from '../services/mounted-files-schema.ts';
import { mountedFileLimits } from '../services/mounted-files.ts';
import { type VolumeMount, volumeMountSchema } from '../services/volume-schema.ts';
import { volumeVariableOf } from '../services/volumes.ts';
import type { RuleIssue } from './service-rules.ts';
import { describedAs, textSchema } from './values.ts';

export const volumeMountsMax = 64;

/** Podman takes mounts as texts with commas between their parts. */
const mountPathSchema = textSchema.refine((path) => /^(?!.*\/\.\.(\/|$))\/[^,]*$/.test(path), {
  message: 'an absolute path, without .. and without commas',
});

const targetSchema = mountPathSchema.refine((path) => !/^\/+$/.test(path), {
  message: 'must be a directory below /',
});

export const isMountTarget = (path: string): boolean => targetSchema.safeParse(path).success;

const isBelow = (path: string): boolean =>
  !path.startsWith('/') && !path.split('/').includes('..') && normalPath(path) !== '/';

const subPathSchema = textSchema
  .max(1_024)
  .refine((path) => isBelow(path) && !path.includes(','), {
    message: 'a relative path within the volume, without .. and without commas',
  })
  .transform((path) => normalPath(path).slice(1));

export const manifestMountSchema = z.strictObject({
  source: describedAs(mountSchema.shape.source, mountPathSchema.optional()),
  volume: describedAs(volumeMountSchema.shape.volume, nameSchema.optional()),
  files: z
    .union([z.string(), mountedArchiveSchema], { error: 'the path of a local file or directory' })
    .optional()
    .describe('A local file or directory of up to 16 MiB, which the cluster stores and mounts read-only.'),
  exclude: z
    .array(textSchema.refine(isBelow, { message: 'a relative path within files, without ..' }))
    .optional()
    .describe('Paths within `files` whose content is not sent.'),
  origin: fileOriginSchema.optional(),
  privileged: privilegedFilesSchema,
  target: describedAs(volumeMountSchema.shape.target, targetSchema.optional()),
  readOnly: describedAs(mountSchema.shape.readOnly, z.boolean().optional()),
  shared: describedAs(mountSchema.shape.shared, z.boolean().optional()),
  remote: describedAs(mountSchema.shape.remote, z.boolean().optional()),
  optional: describedAs(mountSchema.shape.optional, z.boolean().optional()),
  relabel: mountSchema.shape.relabel,
  propagation: mountSchema.shape.propagation,
  subPath: describedAs(volumeMountSchema.shape.subPath, subPathSchema.optional()),
});

type Stored = Pick<ServiceSpec, 'mounts' | 'volumes' | 'mountedFiles'>;

/** `written` has passed {@link mountIssues}. */
export function storedMounts(written: readonly z.infer<typeof manifestMountSchema>[]): Stored {
  const mounts: Mount[] = [];
  const volumes: VolumeMount[] = [];
  const mountedFiles: Stored['mountedFiles'] = [];
  for (const {
    source,
    volume,
    files,
    origin,
    privileged,
    target,
    readOnly,
    shared,
    remote,
    optional,
    relabel,
    propagation,
    subPath,
  } of written) {
    const access = readOnly === true && { readOnly };
    if (typeof files === 'object') {
      const path = normalPath(present(target, 'a mount of files has a target'));
      mountedFiles.push({
        files,
        target: path,
        ...(origin && { origin }),
        ...(privileged && { privileged }),
      });
    } else if (volume === undefined) {
      mounts.push({
        source: present(source, 'a mount has a source or a volume'),
        target: present(target, 'a mount of a directory has a target'),
        ...access,
        ...(shared === true && { shared }),
        ...(remote === true && { remote }),
        ...(optional === true && { optional }),
        ...(relabel !== undefined && { relabel }),
        ...(propagation !== undefined && { propagation }),
      });
    } else {
      volumes.push({
        volume,
        ...(target !== undefined && { target }),
        ...access,
        ...(subPath !== undefined && { subPath }),
      });
    }
  }
  return {
    ...(mounts.length > 0 && { mounts }),
    ...(volumes.length > 0 && { volumes }),
    ...(mountedFiles.length > 0 && { mountedFiles }),
  };
}

/** The reverse: `spec` with one list. */
export function withWrittenMounts({ volumes = [], mountedFiles = [], ...spec }: Stored): object {
  const mounts = [...volumes, ...(spec.mounts ?? []), ...mountedFiles];
  return mounts.length === 0 ? spec : { ...spec, mounts };
}

/** Whether the runtime shows mounts at a `target`. The others run on the file system of the node. */
const hasTargets = (runtime: unknown): boolean => runtime === 'container' || runtime === 'wasm';

const isVolume = (mount: Raw | undefined): boolean => mount?.['volume'] !== undefined;

const hasFiles = (mount: Raw | undefined): boolean => mount?.['files'] !== undefined;

export function mountIssues(service: Raw): readonly RuleIssue[] {
  const mounts = (Array.isArray(service['mounts']) ? service['mounts'] : []).map((one) =>
    isRaw(one) ? one : undefined,
  );
  if (mounts.filter(isVolume).length > volumeMountsMax) {
    return [{ path: ['mounts'], message: `at most ${volumeMountsMax} mounts may be volumes` }];
  }
  if (mounts.filter(hasFiles).length > mountedFileLimits.mountsMax)
    return [{ path: ['mounts'], message: `at most ${mountedFileLimits.mountsMax} mounts may have files` }];
  const field = hasTargets(service['runtime']) ? 'target' : 'volume';
  const places = new Map<string, Raw>();
  return mounts.flatMap((mount, at) => {
    if (mount === undefined) return [];
    const issuesOf = hasFiles(mount) ? filesIssues : isVolume(mount) ? volumeIssues : directoryIssues;
    const issues = issuesOf(mount, service);
    if (mount['exclude'] !== undefined && typeof mount['files'] !== 'string')
      issues.push({ path: ['exclude'], message: 'it needs a local path in files' });
    for (const field of ['origin', 'privileged'])
      if (mount[field] !== undefined && !hasFiles(mount))
        issues.push({ path: [field], message: 'it needs files' });
    if (mount['remote'] === true && (mount['shared'] !== true || mount['source'] === undefined))
      issues.push({ path: ['remote'], message: 'it needs a source, and shared: true' });
    if (mount['remote'] === true && mount['optional'] === true)
      issues.push({ path: ['optional'], message: 'a remote mount cannot have it' });
    for (const option of ['optional', 'relabel', 'propagation'].filter((one) => mount[one])) {
      if (isVolume(mount) || service['runtime'] !== 'container')
        issues.push({ path: [option], message: 'it needs a source, and runtime: container' });
    }
    const place = mount[field];
    if (typeof place === 'string') {
      const earlier = places.get(normalPath(place));
      if (earlier !== undefined && [mount, earlier].some((one) => isVolume(one) || hasFiles(one)))
        issues.push({ path: [field], message: `another mount has this ${field}` });
      places.set(normalPath(place), mount);
    }
    return issues.map(({ path, message }) => ({ path: ['mounts', at, ...path], message }));
  });
}

function filesIssues(mount: Raw, { runtime }: Raw): RuleIssue[] {
  const { files, target, readOnly } = mount;
  const issues: RuleIssue[] = Object.keys(manifestMountSchema.shape)
    .filter((field) => !['files', 'exclude', 'origin', 'privileged', 'target', 'readOnly'].includes(field))
    .filter((field) => mount[field] !== undefined)
    .map((field) => ({ path: [field], message: 'a mount with files cannot have it' }));
  const add = (field: string, message: string): number => issues.push({ path: [field], message });
  if (typeof runtime === 'string' && runtime !== 'container')
    add('files', 'only containers mount files: send them with the program, as source');
  else if (typeof files === 'string') add('files', 'only the CLI reads local files: use orion apply -f');
  if (target === undefined) add('target', 'it is required');
  if (readOnly === false) add('readOnly', 'files are always read-only: to write, mount a volume');
  return issues;
}

function directoryIssues({ source, target, subPath }: Raw, { runtime }: Raw): RuleIssue[] {
  if (source === undefined)
    return [{ path: [], message: 'exactly one of source, volume and files is needed' }];
  if (typeof runtime === 'string' && !hasTargets(runtime)) {
    const message =
      'only services with runtime container or wasm mount directories of the node: use the path itself, or a volume';
    return [{ path: ['source'], message }];
  }
  if (target === undefined) return [{ path: ['target'], message: 'it is required' }];
  return subPath === undefined
    ? []
    : [{ path: ['subPath'], message: 'only a volume has it: append it to source' }];
}

function volumeIssues(
  { source, volume, target, readOnly, shared }: Raw,
  { runtime, everyNode, env }: Raw,
): RuleIssue[] {
  const issues: RuleIssue[] = [];
  const add = (field: string, message: string): number => issues.push({ path: [field], message });
  if (source !== undefined) add('source', 'exactly one of source, volume and files is needed');
  if (shared === true) add('shared', 'a volume is on one node: for shared storage, mount its path as source');
  if (everyNode === true)
    add('volume', 'a volume is on one node: with everyNode, mount a directory as source');
  if (runtime === 'static') add('volume', 'a static site serves the files of its path or source');
  else if (hasTargets(runtime)) {
    if (target === undefined) add('target', 'it is required');
  } else if (typeof runtime === 'string' && typeof volume === 'string') {
    const variable = volumeVariableOf(volume);
    if (target !== undefined) add('target', `a process finds its volume in ${variable}: remove target`);
    if (readOnly === true) add('readOnly', 'only containers and WebAssembly programs have read-only mounts');
    if (isRaw(env) && Object.hasOwn(env, variable))
      add('volume', `orion sets ${variable}: remove it from env`);
  }
  return issues;
}
