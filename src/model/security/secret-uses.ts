// Every reference to a secret, as one type. The role check, the check that a secret is in use, and the delivery derive from it.
//
// U1. Peers decrypt or pass on a secret only for a `SecretUse`, and only this file creates one.
// U2. A function here that takes a stored object also belongs in the table `usesByKind`.
// U3. Only the purposes `certificate` and `files` reach keys of the cluster itself (own-secrets.ts), each those with its own prefix.

import { secretsIn } from '../channels.ts';
import type { ObjectKind } from '../kinds.ts';
import type {
  BackupTarget,
  Channel,
  JobSpec,
  ObjectOf,
  OrionObject,
  Route,
  ServiceSpec,
  Workload,
} from '../objects.ts';
import { partsOf } from '../services/reference-parts.ts';
import { certificateSecret, fileKeySecret } from './own-secrets.ts';

interface PurposeFacts {
  /** The processes that get the plain text. */
  readonly recipient: 'agent' | 'proxy' | 'peer' | 'agent and peer';
  /** The secret leads to root or to all data, so a developer may neither use nor replace it. */
  readonly isReserving: boolean;
}

/** If several objects reserve a secret, messages name the first in this order. */
export const secretPurposes = {
  program: { recipient: 'agent', isReserving: false },
  model: { recipient: 'proxy', isReserving: false },
  route: { recipient: 'proxy', isReserving: false },
  certificate: { recipient: 'proxy', isReserving: false },
  /** The key of mounted files. */
  files: { recipient: 'agent and peer', isReserving: false },
  /** The token selects the account that receives all logs. */
  otel: { recipient: 'agent and peer', isReserving: true },
  assistant: { recipient: 'peer', isReserving: true },
  oidc: { recipient: 'peer', isReserving: true },
  /** It opens and changes the backups of privileged services (B2 of src/features/volume-backups/schema.ts). */
  backup: { recipient: 'agent', isReserving: true },
  /** The credentials may allow a push, which deploys as admin. */
  adminRepository: { recipient: 'agent', isReserving: true },
  repository: { recipient: 'agent', isReserving: false },
  channel: { recipient: 'peer', isReserving: false },
  webhook: { recipient: 'peer', isReserving: false },
  dns: { recipient: 'peer', isReserving: false },
  /** Named in cluster.toml, which is not in the state. */
  plugin: { recipient: 'peer', isReserving: false },
  /** A value of a commit, which the leader only compares with the stored one. */
  commit: { recipient: 'peer', isReserving: false },
} as const satisfies Readonly<Record<string, PurposeFacts>>;

export type SecretPurpose = keyof typeof secretPurposes;

declare const declared: unique symbol;

export interface SecretUse {
  readonly secret: string;
  readonly purpose: SecretPurpose;
  /** The field that names it, relative to its object in a manifest. */
  readonly path: string;
  /** The version that a replica runs. If no revision keeps that version any more, the replica gets the current one. */
  readonly version?: string;
  /** U1. It exists only for the compiler. */
  readonly [declared]: true;
}

const use = (purpose: SecretPurpose, path: string, secret: string): SecretUse =>
  ({ secret, purpose, path }) as SecretUse;

/** For a field that has the name of one secret, or is absent. */
const field =
  (purpose: SecretPurpose, path: string) =>
  <Name extends string | undefined>(secret: Name): Name extends string ? SecretUse : undefined =>
    (secret === undefined ? undefined : use(purpose, path, secret)) as never;

export const isReserving = ({ purpose }: SecretUse): boolean => secretPurposes[purpose].isReserving;

export const otelUse = field('otel', 'secret');
export const assistantUse = field('assistant', 'secret');
export const oidcUse = field('oidc', 'clientSecret');
export const zoneUse = field('dns', 'secret');
export const webhookUse = field('webhook', 'triggers');
export const pluginUse = field('plugin', 'env');
export const commitUse = field('commit', 'values');
export const backupUse = field('backup', 'backupTargets');

export const repositoryUse = (spec: {
  readonly credentials?: string | undefined;
  readonly role?: string | undefined;
}): SecretUse | undefined =>
  field(spec.role === 'admin' ? 'adminRepository' : 'repository', 'credentials')(spec.credentials);

/** Access to the cluster's key for mounted files (U3). */
export const fileKeyUse = (key: string): SecretUse => use('files', 'mounts', fileKeySecret(key));

/** Access to the cluster's secret for a certificate (U3). */
export const certificateUse = (certificate: string): SecretUse =>
  use('certificate', '', certificateSecret(certificate));

const routeUse = ({ auth }: Route['spec']): SecretUse | undefined => field('route', 'auth')(auth);

const targetUses = ({ password, credentials }: BackupTarget['spec']): readonly SecretUse[] =>
  [password, credentials].flatMap((secret) => backupUse(secret) ?? []);

export function channelUses(spec: Channel['spec']): readonly SecretUse[] {
  const usesIn = (value: unknown, path: string): readonly SecretUse[] =>
    typeof value === 'string'
      ? secretsIn(value).map((secret) => use('channel', path, secret))
      : Object.entries(value ?? {}).flatMap(([key, inner]) => usesIn(inner, `${path}.${key}`));
  return usesIn(spec, '');
}

export type SecretFields = Pick<ServiceSpec, 'secrets' | 'container' | 'dockerfile' | 'model' | 'files'>;

export function programUses(spec: SecretFields): readonly SecretUse[] {
  const { secrets: { env = {}, files = [] } = {}, container, dockerfile, model } = spec;
  // If there are also files with settings, the original positions in the manifest are lost.
  const pathOf = (at: number): string => (spec.files === undefined ? `files[${at}].secret` : 'files');
  return [
    ...files.map(({ secret }, at) => use('program', pathOf(at), secret)),
    field('program', 'container.credentials')(container?.credentials),
    ...(container?.shares ?? []).map(({ password }, at) =>
      field('program', `container.shares[${at}].password`)(password),
    ),
    field('model', 'model.secret')(model?.secret),
    ...Object.values(dockerfile?.secrets ?? {}).map((secret) => use('program', 'dockerfile.secrets', secret)),
    ...Object.entries(env).flatMap(([name, value]) =>
      partsOf(value, true).flatMap((part) =>
        part.kind === 'secret' ? use('program', `env.${name}`, part.name) : [],
      ),
    ),
  ].filter((one) => one !== undefined);
}

const jobUses = (spec: JobSpec): readonly SecretUse[] => [
  ...programUses(spec),
  ...(spec.triggers ?? []).flatMap(({ secret }) => webhookUse(secret) ?? []),
];

/** The uses that `programUses` found when the workload was created. */
export const workloadUses = ({ usedSecrets }: Pick<Workload, 'usedSecrets'>): readonly SecretUse[] =>
  Object.entries(usedSecrets?.versions ?? {}).map(([secret, version]) =>
    Object.assign(use('program', '', secret), { version }),
  );

type Uses<Row> = (row: Row) => readonly (SecretUse | undefined)[];

/** A new kind does not compile until it is listed. */
const usesByKind: { readonly [Kind in ObjectKind]: Uses<ObjectOf[Kind]> | 'none' } = {
  Service: ({ spec }) => programUses(spec),
  Job: ({ spec }) => jobUses(spec),
  Route: ({ spec }) => [routeUse(spec)],
  Certificate: ({ metadata }) => [certificateUse(metadata.name)],
  BackupTarget: ({ spec }) => targetUses(spec),
  Repository: ({ spec }) => [repositoryUse(spec)],
  Channel: ({ spec }) => channelUses(spec),
  // A replica keeps running with the versions that it has, so it does not keep a secret from being deleted.
  Assignment: 'none',
  Address: 'none',
  Alert: 'none',
  Backup: 'none',
  Cluster: 'none',
  Event: 'none',
  Hub: 'none',
  Image: 'none',
  ModelUsage: 'none',
  Node: 'none',
  Plugin: 'none',
  Release: 'none',
  Run: 'none',
  Secret: 'none',
  // Only peers can parse the settings of the cluster (src/server/state/secret-users.ts).
  Setting: 'none',
  Silence: 'none',
  Token: 'none',
  Upgrade: 'none',
  Volume: 'none',
};

export const canUseSecrets = (kind: ObjectKind): boolean => usesByKind[kind] !== 'none';

/** Empty for a setting. */
export function secretUsesIn(object: OrionObject): readonly SecretUse[] {
  const uses = usesByKind[object.kind] as Uses<OrionObject> | 'none';
  return uses === 'none' ? [] : uses(object).filter((one) => one !== undefined);
}
