// What in a service or job leads to root on its node, and so needs the role `admin` in a secure cluster.
//
// P1. `privilegeOf` decides by the fields of one program (field-roles.ts). src/server/state/privileged.ts adds its connections to others.
// P2. Peers can only compare paths. The agent verifies that a mount within the permitted directories also resolves there.
// P3. An object from before these rules keeps the mounts that it had then, and stays open to developers.
// P4. Developers could mount all of `dataDirectories` below level 6. Links that they have planted may still be there, so agents verify
//     every mount in them, too.

import { z } from 'zod';
import { OrionError } from '../../lib/errors.ts';
import { isWithin, namesOf } from '../../lib/posix-path.ts';
import type { Metadata } from '../metadata.ts';
import { acmeSetting } from '../network/acme-options.ts';
import { isContainerSubnet } from '../network/app-ranges.ts';
import { dnsSetting } from '../network/dns-zones.ts';
import { proxySetting } from '../network/setting-names.ts';
import type { Job, Service, ServiceSpec, Setting, Workload } from '../objects.ts';
import type { Reason } from '../refusals/reason.ts';
import { hasMountOptions } from '../services/container-options.ts';
import type { ContainerOptions, Mount, MountRules } from '../services/container-schema.ts';
import { developerUlimits, fieldRoles, optionRoles } from './field-roles.ts';

export const mountsSetting = 'orion-mounts';

const dataDirectories = ['/srv', '/mnt', '/media'];

/** The part of a service, job or workload that these rules are about. */
export type Program = Pick<Workload, 'app' | 'runtime' | 'mounts' | 'volumes' | 'container' | 'devices'> &
  Pick<ServiceSpec, 'networks' | 'mountedFiles'>;

export interface Permitted {
  /** See {@link permittedDirectories}. */
  readonly directories: readonly string[];
  /** An object keeps the mounts that it had before these rules (P3). */
  readonly inherited: readonly InheritedMount[];
  /** See {@link mayUseLayerCache}. */
  readonly isForCache?: true;
}

/** P1. Why only `admin` may control `program`, such as "mounts /etc"; undefined if a developer may. */
export function privilegeOf(program: Program, permitted: Permitted): Reason | undefined {
  for (const role of checkedRoles) {
    const reason = checks[role](program, permitted);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

const checkedRoles = Object.values(fieldRoles).filter((role) => role !== 'developer');

type Check = (program: Program, permitted: Permitted) => Reason | undefined;

const checks: Readonly<Record<(typeof checkedRoles)[number], Check>> = {
  devices: ({ devices }) => devices && ['has-devices'],
  options: ({ container = {} }, { isForCache }) => {
    for (const [option, role] of Object.entries(optionRoles)) {
      if (container[option as keyof ContainerOptions] === undefined || role === 'developer') continue;
      if (role === 'admin') return ['sets-option', option];
      const raised = isForCache ? undefined : raisedUlimit(container);
      if (raised !== undefined) return ['raises-ulimit', raised, developerUlimits[raised] ?? 0];
    }
    return undefined;
  },
  mounts: (program, { directories, inherited }) => {
    const outside = containerMounts(program).find(
      (mount) => !isWithin(mount.source, directories) && !inherited.some((one) => covers(one, mount)),
    );
    if (outside !== undefined) return ['mounts', outside.source];
    const special = containerMounts(program).find(hasMountOptions);
    return special && ['mounts-with-options', special.source];
  },
  files: ({ mountedFiles = [] }) => {
    const ofNode = mountedFiles.find(({ privileged }) => privileged);
    return ofNode && ['mounts-node-files', ofNode.target];
  },
  // It reaches every port of containers that orion does not run, and can answer under their names.
  networks: ({ networks = [] }, { isForCache }) => {
    const joined = isForCache ? undefined : networks.find(({ engine }) => engine !== undefined);
    if (joined !== undefined) return ['joins-engine-network', joined.name];
    const foreign = networks.find(({ subnet }) => subnet !== undefined && !isContainerSubnet(subnet))?.subnet;
    return isForCache || foreign === undefined ? undefined : ['takes-subnet', foreign];
  },
};

/** A ulimit that only `admin` may set this high. The soft limit is never above the hard one. */
export const raisedUlimit = ({ ulimits = {} }: ContainerOptions): string | undefined =>
  Object.entries(developerUlimits).find(([name, most]) => {
    const limit = ulimits[name] ?? 0;
    const hard = typeof limit === 'number' ? limit : limit.hard;
    return hard === -1 || hard > most;
  })?.[0];

/**
 * An engine takes cached layers from any image that it has, so a developer could plant one in the build of a privileged program.
 * The names of built images depend on this, so ulimits and networks do not count here. The leader names further builds that may not.
 */
export const mayUseLayerCache = (program: Program): boolean =>
  privilegeOf(program, { directories: dataDirectories, inherited: [], isForCache: true }) === undefined;

/** WebAssembly programs also have mounts, but run without privileges. */
export const containerMounts = ({ runtime, mounts = [] }: Program): readonly Mount[] =>
  runtime === 'container' ? mounts : [];

/** Whether `held` gives all the access that `asked` gives. */
export const covers = (held: InheritedMount, asked: InheritedMount): boolean =>
  held.source === asked.source && (held.readOnly !== true || asked.readOnly === true);

/** The directories that are not within another one. An inner one could itself be a planted link. */
export const outermostOf = (directories: readonly string[]): readonly string[] =>
  directories.filter(
    (one) => !directories.some((other) => isWithin(one, [other]) && !isWithin(other, [one])),
  );

/** `setting`: the text of `orion-mounts`. */
export const listedDirectories = (setting = ''): readonly string[] => entriesOf(setting).filter(isDirectory);

/** P4. A mount within one of these must also resolve within one. */
export const guardedDirectories = (setting?: string): readonly string[] => [
  ...dataDirectories,
  ...listedDirectories(setting),
];

/** Where developers may mount from. */
export const permittedDirectories = (setting: string | undefined, level: number): readonly string[] =>
  level < 6 ? guardedDirectories(setting) : listedDirectories(setting);

/** Throws INVALID for a text that `orion-mounts` cannot have. */
export function checkMountsSetting(text: string): void {
  const wrong = entriesOf(text).find((entry) => !isDirectory(entry));
  if (wrong === undefined && text.length <= settingCharsMax) return;
  const problem =
    wrong === undefined
      ? `it is longer than ${settingCharsMax} characters`
      : `"${wrong.slice(0, 80)}" is not one`;
  throw new OrionError(
    'INVALID',
    `The setting ${mountsSetting} lists absolute paths without "..", one per line: ${problem}.`,
  );
}

/** Each assignment with a mount carries the list. */
const settingCharsMax = 4_096;

/** Accepts lines, commas, and lists in YAML or JSON. */
const entriesOf = (text: string): readonly string[] =>
  text
    .slice(0, settingCharsMax + 1)
    .replaceAll(/(^|\s)#.*/g, '')
    .split(/[\n,]|\s(?=\/)/)
    .map((entry) => entry.replaceAll(/^[-\s["']+|[\s\]"']+$/g, ''))
    .filter((entry) => entry !== '');

const isDirectory = (entry: string): boolean => entry.startsWith('/') && !namesOf(entry).includes('..');

/** P3. The annotation of an object that is older than these rules. */
export const inheritedAnnotation = 'orion/inherited';

const inheritanceSchema = z.object({
  /** When the rules began to apply. */
  at: z.string(),
  /** When it was granted its mounts in `dataDirectories`, if that was later. */
  grantedAt: z.string().optional(),
  mounts: z.array(z.object({ source: z.string(), readOnly: z.literal(true).optional() })),
});

export type Inheritance = z.infer<typeof inheritanceSchema>;
type InheritedMount = Inheritance['mounts'][number];

export function inheritanceOf({ annotations }: Metadata): Inheritance | undefined {
  const text = annotations[inheritedAnnotation];
  return text === undefined ? undefined : inheritanceSchema.parse(JSON.parse(text));
}

/** P3. The mounts that developers may keep in these services and jobs. */
export const grantedMounts = (
  objects: readonly { readonly metadata: Metadata }[],
): readonly InheritedMount[] => objects.flatMap(({ metadata }) => inheritanceOf(metadata)?.mounts ?? []);

/** P2. What the agent verifies for a replica of `object`; undefined if nothing. `writable`: where developers can plant links. */
export function mountRulesOf(
  { metadata, spec }: Service | Job,
  { directories, writable }: Readonly<Record<'directories' | 'writable', readonly string[]>>,
): MountRules | undefined {
  const hasVolume = spec.runtime === 'container' && spec.volumes !== undefined;
  if (!hasVolume && !containerMounts(spec).some(({ source }) => isWithin(source, directories)))
    return undefined;
  const inheritance = inheritanceOf(metadata);
  const inherited = inheritance && {
    at: inheritance.at,
    sources: inheritance.mounts.map(({ source }) => source),
  };
  const sources = containerMounts(spec).map(({ source }) => source);
  const since = inheritance && { at: inheritance.grantedAt ?? inheritance.at, sources };
  const open = writable.some((one) => sources.some((source) => isWithin(source, [one])))
    ? { directories: [...writable], ...(since !== undefined && { inherited: since }) }
    : undefined;
  return {
    directories: [...directories],
    ...(inherited !== undefined && { inherited }),
    ...(open !== undefined && { open }),
  };
}

/** Settings named `orion-…` configure the cluster. Those that developers could change before level 3 stay theirs. */
export const isAdminSetting = (name: string, existing: Setting | undefined): boolean =>
  name.startsWith('orion-') &&
  name !== acmeSetting &&
  name !== dnsSetting &&
  (name === mountsSetting ||
    name === proxySetting ||
    existing?.metadata.annotations[inheritedAnnotation] === undefined);

export interface OpenObject {
  readonly kind: 'Service' | 'Job';
  readonly name: string;
  /** The sources of its mounts outside the guarded directories. */
  readonly sources: readonly string[];
}

/** P3. Services and jobs through which a developer can still reach root. `setting`: the text of `orion-mounts`. */
export function openToDevelopers(
  objects: readonly (Service | Job)[],
  setting?: string,
): readonly OpenObject[] {
  const directories = guardedDirectories(setting);
  return objects.flatMap(({ kind, metadata, spec }) => {
    const sources = containerMounts(spec).flatMap(({ source }) =>
      isWithin(source, directories) ? [] : [source],
    );
    const inherited = inheritanceOf(metadata)?.mounts ?? [];
    const isOpen = sources.length > 0 && privilegeOf(spec, { directories, inherited }) === undefined;
    return isOpen ? [{ kind, name: metadata.name, sources }] : [];
  });
}
