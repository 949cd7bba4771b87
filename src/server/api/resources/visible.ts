// What each caller sees of each kind. Reads, watches and the views of routes (redacted-view.ts) derive from this table.
//
// V1. Selectors match the redacted object, so a caller cannot discover a hidden value by filtering on it.
// V2. A kind without an entry does not compile.

import type { IncomingMessage } from 'node:http';
import { isKind, type ObjectKind } from '../../../model/kinds.ts';
import type {
  Assignment,
  Event,
  ObjectOf,
  OrionObject,
  Run,
  Setting,
  Volume,
} from '../../../model/objects.ts';
import { pastedFormPrefix } from '../../../model/pasted-form.ts';
import { includes, type Role } from '../../../model/security/roles.ts';
import { hasUpstreamInput } from '../../../model/security/secret-output.ts';
import { hiddenText } from '../../../protocol/api/hidden.ts';
import { isOpenToDevelopers } from '../../state/kept-files.ts';
import { Privileges } from '../../state/privileged.ts';
import type { View } from '../../state/view.ts';
import { callerOf } from '../callers.ts';

export interface Viewer {
  readonly role: Role;
  /** A hub does not see the members of its member. */
  readonly isHub: boolean;
  /** Whether a developer may read this setting with a Compose file. Absent: no. */
  readonly readsKeptFile?: (setting: string) => boolean;
}

const stateKey = Symbol('state');
type State = { readonly view: View };
type Request = IncomingMessage & { [stateKey]?: State };

/** What a developer sees depends on the privileges of apps. */
export function attachState(request: Request, state: State): void {
  request[stateKey] = state;
}

/** Machines have no role, and see what `readonly` sees. */
export function viewerOf(request: Request): Viewer {
  const caller = callerOf(request);
  const state = request[stateKey];
  return {
    role: caller.kind === 'machine' ? 'readonly' : caller.role,
    isHub: caller.kind === 'hub',
    ...(state !== undefined && caller.role === 'developer' && keptFileReader(state)),
  };
}

const keptFileReader = (state: State): Pick<Viewer, 'readsKeptFile'> => ({
  readsKeptFile: (setting) => isOpenToDevelopers(Privileges.in(state.view), setting),
});

type Visibility<T> = {
  /** A hub may list and get this kind through its link (spec/route.ts). */
  readonly linked?: true;
  /** Hides single objects from a viewer who may read their kind. */
  readonly isHidden?: (object: T, viewer: Viewer) => boolean;
  /** A developer sees these objects as `readonly` does. */
  readonly needsAdmin?: (object: T, viewer: Viewer) => boolean;
} & (
  | { readonly role: 'readonly'; readonly readonlySees: 'all' | ((object: T) => T) }
  | { readonly role: 'developer' | 'admin' }
);

const open = { role: 'readonly', readonlySees: 'all' } as const;

/** V2. `role` is the lowest that reads the kind. */
const visibilities: { readonly [Kind in ObjectKind]: Visibility<ObjectOf[Kind]> } = {
  Service: { ...open, linked: true },
  Node: { ...open, linked: true },
  Assignment: { role: 'readonly', linked: true, readonlySees: withoutSettings },
  Setting: {
    role: 'readonly',
    linked: true,
    readonlySees: (setting) => ({ ...setting, spec: { data: hiddenText } }),
    needsAdmin: isForeignFile,
  },
  Event: { ...open, linked: true, isHidden: isAboutHidden },
  Token: { role: 'admin' },
  Secret: { role: 'developer', linked: true },
  Route: { ...open, linked: true },
  Certificate: { ...open, linked: true },
  Job: { ...open, linked: true },
  Run: { role: 'readonly', linked: true, readonlySees: withoutData },
  Plugin: { ...open, linked: true },
  Volume: { role: 'readonly', linked: true, readonlySees: withoutPlannedValues },
  BackupTarget: { ...open, linked: true },
  Address: { ...open, linked: true },
  Channel: { ...open, linked: true },
  Image: { ...open, linked: true },
  Release: { ...open, linked: true },
  Upgrade: { ...open, linked: true },
  Backup: { ...open, linked: true },
  Alert: {
    ...open,
    linked: true,
    isHidden: ({ metadata }, { isHub }) => isHub && metadata.name === 'cluster-away',
  },
  Silence: { ...open, linked: true },
  Repository: { ...open, linked: true },
  ModelUsage: { ...open, linked: true },
  Cluster: { ...open, linked: true, isHidden: (_cluster, { isHub }) => isHub },
  Hub: { ...open, linked: true },
};

export const readerOf = (kind: ObjectKind): Role => visibilities[kind].role;

export const isLinkedKind = (kind: ObjectKind): boolean => visibilities[kind].linked === true;

/** Whether `viewer` sees each object of `kind` as it is. */
export function seesAll(viewer: Viewer, kind: ObjectKind): boolean {
  const visibility = visibilities[kind];
  if (!includes(viewer.role, visibility.role) || visibility.isHidden !== undefined) return false;
  if (viewer.role !== 'admin' && visibility.needsAdmin !== undefined) return false;
  return viewer.role !== 'readonly' || (visibility.role === 'readonly' && visibility.readonlySees === 'all');
}

/** The object as `viewer` sees it; undefined if it is hidden. */
export function redact<T extends OrionObject>(viewer: Viewer, object: T): T | undefined {
  const visibility = visibilities[object.kind] as unknown as Visibility<T>;
  if (!includes(viewer.role, visibility.role) || visibility.isHidden?.(object, viewer) === true)
    return undefined;
  if (viewer.role === 'admin' || visibility.role !== 'readonly') return object;
  if (viewer.role !== 'readonly' && visibility.needsAdmin?.(object, viewer) !== true) return object;
  return visibility.readonlySees === 'all' ? object : visibility.readonlySees(object);
}

function isForeignFile({ metadata: { name } }: Setting, { readsKeptFile }: Viewer): boolean {
  return name.startsWith(pastedFormPrefix) && readsKeptFile?.(name) !== true;
}

function isAboutHidden({ spec: { regarding } }: Event, { role, isHub }: Viewer): boolean {
  const { kind } = regarding;
  return (isHub && kind === 'Cluster') || (isKind(kind) && !includes(role, readerOf(kind)));
}

const hiddenValues = (env: object): Record<string, string> =>
  Object.fromEntries(Object.keys(env).map((name) => [name, hiddenText]));

function withoutData(run: Run): Run {
  const { env, input } = run.spec;
  const { output, lastLines = [] } = run.status;
  return {
    ...run,
    spec: {
      ...run.spec,
      ...(env !== undefined && { env: hiddenValues(env) }),
      ...(input !== undefined && { input: { data: hiddenText } }),
    },
    status: {
      ...run.status,
      ...(output !== undefined && { output: { data: hiddenText } }),
      ...(lastLines.length > 0 && hasUpstreamInput(run) && { lastLines: [hiddenText] }),
    },
  };
}

/** A restore that changes the version has the texts of settings. */
function withoutPlannedValues(volume: Volume): Volume {
  const { operation } = volume.status;
  if (operation?.version === undefined) return volume;
  const version = { ...operation.version, changes: operation.version.changes.map(({ name }) => ({ name })) };
  return { ...volume, status: { ...volume.status, operation: { ...operation, version } } };
}

/** Its variables and files have settings filled in. */
function withoutSettings(object: Assignment): Assignment {
  const { workload } = object.spec;
  const env = hiddenValues(workload.env);
  const files = workload.files?.map((file) => ({ ...file, data: hiddenText }));
  const { usedSecrets, run } = workload;
  const secretEnv = Object.keys(usedSecrets?.env ?? {}).map((name) => [name, [hiddenText]]);
  return {
    ...object,
    spec: {
      ...object.spec,
      workload: {
        ...workload,
        env,
        ...(run?.input !== undefined && { run: { ...run, input: { data: hiddenText } } }),
        ...(files !== undefined && { files }),
        ...(usedSecrets !== undefined && {
          usedSecrets: { ...usedSecrets, env: Object.fromEntries(secretEnv) },
        }),
      },
    },
  };
}
