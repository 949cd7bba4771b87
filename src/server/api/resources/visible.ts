// What each caller sees of each kind. Reads, watches and the views of routes (redacted-view.ts) derive from this table.
//
// V1. Selectors match the redacted object, so a caller cannot discover a hidden value by filtering on it.
// V2. A kind without an entry does not compile.

import type { IncomingMessage } from 'node:http';
import { isKind, type ObjectKind } from '../../../model/kinds.ts';
import type { Event, ObjectOf, OrionObject, Setting } from '../../../model/objects.ts';
import { pastedFormPrefix } from '../../../model/pasted-form.ts';
import { includes, type Role } from '../../../model/security/roles.ts';
import { isOpenToDevelopers } from '../../state/kept-files.ts';
import { Privileges } from '../../state/privileged.ts';
import type { View } from '../../state/view.ts';
import { callerOf } from '../callers.ts';
import { withoutValues } from './hidden-values.ts';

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
  Service: { role: 'readonly', linked: true, readonlySees: withoutValues.Service },
  Node: { ...open, linked: true },
  Assignment: { role: 'readonly', linked: true, readonlySees: withoutValues.Assignment },
  Setting: {
    role: 'readonly',
    linked: true,
    readonlySees: withoutValues.Setting,
    needsAdmin: isForeignFile,
  },
  Event: { role: 'readonly', linked: true, readonlySees: withoutValues.Event, isHidden: isAboutHidden },
  Token: { role: 'admin' },
  Secret: { role: 'developer', linked: true },
  Route: { role: 'readonly', linked: true, readonlySees: withoutValues.Route },
  Certificate: { ...open, linked: true },
  Job: { role: 'readonly', linked: true, readonlySees: withoutValues.Job },
  Run: { role: 'readonly', linked: true, readonlySees: withoutValues.Run },
  Plugin: { ...open, linked: true },
  Volume: { role: 'readonly', linked: true, readonlySees: withoutValues.Volume },
  BackupTarget: { ...open, linked: true },
  Address: { ...open, linked: true },
  Channel: { role: 'readonly', linked: true, readonlySees: withoutValues.Channel },
  Image: { ...open, linked: true },
  Release: { ...open, linked: true },
  Upgrade: { ...open, linked: true },
  Backup: { ...open, linked: true },
  Alert: {
    role: 'readonly',
    linked: true,
    readonlySees: withoutValues.Alert,
    isHidden: ({ metadata }, { isHub }) => isHub && metadata.name === 'cluster-away',
  },
  Silence: { ...open, linked: true },
  Repository: { role: 'readonly', linked: true, readonlySees: withoutValues.Repository },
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

/** Objects never change, and each scrape of Prometheus reads all of them. */
const redacted = new WeakMap<OrionObject, OrionObject>();

/** The object as `viewer` sees it; undefined if it is hidden. */
export function redact<T extends OrionObject>(viewer: Viewer, object: T): T | undefined {
  const visibility = visibilities[object.kind] as unknown as Visibility<T>;
  if (!includes(viewer.role, visibility.role) || visibility.isHidden?.(object, viewer) === true)
    return undefined;
  if (viewer.role === 'admin' || visibility.role !== 'readonly') return object;
  if (viewer.role !== 'readonly' && visibility.needsAdmin?.(object, viewer) !== true) return object;
  if (visibility.readonlySees === 'all') return object;
  const shown = redacted.get(object) ?? visibility.readonlySees(object);
  redacted.set(object, shown);
  return shown as T;
}

function isForeignFile({ metadata: { name } }: Setting, { readsKeptFile }: Viewer): boolean {
  return name.startsWith(pastedFormPrefix) && readsKeptFile?.(name) !== true;
}

function isAboutHidden({ spec: { regarding } }: Event, { role, isHub }: Viewer): boolean {
  const { kind } = regarding;
  return (isHub && kind === 'Cluster') || (isKind(kind) && !includes(role, readerOf(kind)));
}
