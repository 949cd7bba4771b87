// The table of kinds. Rows, state tables, routes, watches, the client, the CLI and the UIs derive from it. A new kind needs a
// line here, its schema in its feature (features.ts), and its view descriptor in src/views/kinds/list.ts.
// This file does not load zod, so that the CLI starts fast.

import type { ObjectOf } from './objects.ts';

interface KindFacts {
  /** Names the state table and prefixes row keys on disk. Never change it. */
  readonly table: string;
  /** In routes and commands. */
  readonly plural: string;
  /** Aliases in CLI commands. */
  readonly short: readonly string[];
}

export const kinds = {
  Service: { table: 'service', plural: 'services', short: ['svc'] },
  Node: { table: 'node', plural: 'nodes', short: ['no'] },
  Assignment: { table: 'assignment', plural: 'assignments', short: ['asg', 'replicas', 'replica'] },
  Setting: { table: 'setting', plural: 'settings', short: ['set', 'cfg'] },
  Event: { table: 'event', plural: 'events', short: ['ev'] },
  Token: { table: 'token', plural: 'tokens', short: ['tok'] },
  Secret: { table: 'secret', plural: 'secrets', short: ['sec'] },
  Route: { table: 'route', plural: 'routes', short: ['rt'] },
  Certificate: { table: 'certificate', plural: 'certificates', short: ['cert'] },
  Job: { table: 'job', plural: 'jobs', short: [] },
  Run: { table: 'run', plural: 'runs', short: [] },
  Plugin: { table: 'plugin', plural: 'plugins', short: [] },
  Volume: { table: 'volume', plural: 'volumes', short: ['vol'] },
  BackupTarget: { table: 'backupTarget', plural: 'backuptargets', short: ['targets', 'target'] },
  Address: { table: 'address', plural: 'addresses', short: ['addr'] },
  Channel: { table: 'channel', plural: 'channels', short: [] },
  Image: { table: 'image', plural: 'images', short: [] },
  Release: { table: 'release', plural: 'releases', short: [] },
  Upgrade: { table: 'upgrade', plural: 'upgrades', short: [] },
  Backup: { table: 'backup', plural: 'backups', short: [] },
  Alert: { table: 'alert', plural: 'alerts', short: [] },
  Silence: { table: 'silence', plural: 'silences', short: [] },
  Repository: { table: 'repository', plural: 'repositories', short: ['repo', 'repos'] },
  ModelUsage: { table: 'modelUsage', plural: 'modelusages', short: ['usage'] },
  Cluster: { table: 'cluster', plural: 'clusters', short: [] },
  Hub: { table: 'hub', plural: 'hubs', short: [] },
} as const satisfies Readonly<Record<keyof ObjectOf, KindFacts>>;

export type ObjectKind = keyof ObjectOf;

export type TableName = (typeof kinds)[ObjectKind]['table'];

/** The last part of a route: `/api/COLLECTION`. */
export type Collection = (typeof kinds)[ObjectKind]['plural'];

/** By the name of a table. */
export type RowOf = { readonly [Kind in ObjectKind as (typeof kinds)[Kind]['table']]: ObjectOf[Kind] };

/** By the last part of a route. */
export type Collections = { readonly [Kind in ObjectKind as (typeof kinds)[Kind]['plural']]: ObjectOf[Kind] };

export const objectKinds = Object.keys(kinds) as readonly ObjectKind[];

/** The kinds of a watch without `kind`. */
export const firstKinds: readonly ObjectKind[] = ['Service', 'Node', 'Assignment', 'Setting', 'Event'];

export const tableNames: readonly TableName[] = objectKinds.map((kind) => kinds[kind].table);

export const tableOf = ({ kind }: { readonly kind: ObjectKind }): TableName => kinds[kind].table;

/** False for a kind that a later version has. */
export const isKind = (text: string): text is ObjectKind => Object.hasOwn(kinds, text);

export const collectionOf = (kind: ObjectKind): Collection => kinds[kind].plural;
