// Merges the options of a repeated `orion git follow` into those of the repository, because the API replaces them all.

import { gitLimits } from '../../../features/git/limits.ts';
import type { Deployment, Repository, RepositoryBody } from '../../../features/git/schema.ts';
import { matchesGlob } from '../../../lib/branch-glob.ts';
import { OrionError } from '../../../lib/errors.ts';
import { parseGitUrl } from '../../../model/git-remote.ts';
import type { Volume } from '../../../model/objects.ts';
import { markOf } from '../../../model/preview-mark.ts';
import { printable } from '../../../views/text.ts';
import { objectName } from '../../kinds.ts';

type Previews = NonNullable<RepositoryBody['previews']>;
type Optional<T> = { readonly [Key in keyof T]?: T[Key] | undefined };

export interface FollowOptions {
  readonly given: Optional<Omit<RepositoryBody, 'previews'>>;
  readonly previews: Optional<Previews>;
  /** The values of `--unset`. */
  readonly unset: readonly string[];
  readonly unsetVariables: readonly string[];
}

/** The field of each option that `--unset` takes. */
const fields = {
  branch: 'branch',
  path: 'path',
  file: 'files',
  env: 'variables',
  every: 'everySeconds',
  prune: 'prune',
  credentials: 'credentials',
  'known-hosts': 'knownHosts',
  ca: 'ca',
  forge: 'forge',
  'forge-url': 'forgeUrl',
  previews: 'branches',
  'previews-max': 'max',
  'previews-expire': 'expireSeconds',
} as const;

/** They belong to one server. */
const serverOptions = ['credentials', 'known-hosts', 'ca', 'forge', 'forge-url'] as const;

const fieldOf = (option: string): string | undefined => new Map(Object.entries(fields)).get(option);

const withoutAbsent = <T extends object>(given: T): { [Key in keyof T]?: NonNullable<T[Key]> } =>
  Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as never;

function serverOf(url = ''): string {
  const { protocol, hostname, port } = parseGitUrl(url) ?? {};
  return `${protocol}://${hostname?.toLowerCase()}:${port}`;
}

/** The URL of a forge may have no path. */
const hostOf = (url = ''): string | undefined => parseGitUrl(`${url}/`)?.hostname.toLowerCase();

/** `dropped`: the options that stay behind with the earlier server. Throws `USAGE`. */
export function mergeOptions(
  before: Repository['spec'] | undefined,
  options: FollowOptions,
): { readonly body: RepositoryBody; readonly dropped: readonly string[] } {
  const given = withoutAbsent(options.given);
  const url = given.url ?? before?.url;
  if (url === undefined) throw new OrionError('USAGE', 'this repository is not followed yet: add its URL');
  assertUnsettable(before, options);
  const isMoved = serverOf(url) !== serverOf(before?.url);
  const dropped = serverOptions.filter(
    (option) => isMoved && before?.[fields[option]] !== undefined && !(fields[option] in given),
  );
  const removed = new Set([...options.unset, ...dropped].map(fieldOf));
  const kept = <T extends object>(old: T): Partial<T> =>
    Object.fromEntries(Object.entries(old).filter(([field]) => !removed.has(field))) as never;
  // Without `role`, the cluster decides whether a grant survives the change.
  const { role: _role, paused: _paused, byDeveloper: _byDeveloper, ...old } = kept({ ...before });
  const variables = Object.entries({ ...old.variables, ...given.variables }).filter(
    ([name]) => !options.unsetVariables.includes(name),
  );
  const body = {
    ...old,
    ...given,
    url,
    variables: variables.length === 0 ? undefined : Object.fromEntries(variables),
    previews: previewsOf(kept({ ...before?.previews }), options),
  };
  const isNewForge =
    given.forgeUrl !== undefined && ![url, old.forgeUrl].map(hostOf).includes(hostOf(given.forgeUrl));
  if (isNewForge && old.credentials !== undefined && given.credentials === undefined)
    throw new OrionError(
      'USAGE',
      `--forge-url names another host, which would get the credentials: add --credentials ${old.credentials} to allow that`,
    );
  return { body, dropped };
}

function previewsOf(old: Optional<Previews>, { previews }: FollowOptions): Previews | undefined {
  const given = withoutAbsent(previews);
  const { branches, ...bounds } = { ...old, ...given };
  if (branches !== undefined) return { branches, ...bounds };
  if (Object.keys(given).length === 0) return undefined;
  throw new OrionError('USAGE', '--previews-max and --previews-expire need --previews GLOB');
}

function assertUnsettable(before: Repository['spec'] | undefined, options: FollowOptions): void {
  const { variables = {}, ...given } = withoutAbsent({ ...options.given, ...options.previews });
  for (const option of options.unset) {
    const field = fieldOf(option);
    if (field === undefined)
      throw new OrionError('USAGE', `--unset "${option}": write one of ${Object.keys(fields).join(', ')}`);
    if (field in given) throw new OrionError('USAGE', `${option} is both given and unset: choose one`);
  }
  for (const name of options.unsetVariables) {
    if (name in variables) throw new OrionError('USAGE', `${name} is both given and unset: choose one`);
    if (before?.variables?.[name] === undefined)
      throw new OrionError('USAGE', `--unset-env "${name}": the repository has no such variable`);
  }
}

/** The warning to confirm if `body` makes the next poll delete previews, or may make it delete their data. */
export function deletionsBy(
  before: Repository,
  body: RepositoryBody,
  volumes: readonly Volume[],
  nowMs: number,
): string | undefined {
  const dataOf = (branches: readonly string[]): string =>
    volumes
      .filter((volume) => branches.some((branch) => markOf(volume) === `${before.metadata.name}#${branch}`))
      .map(({ metadata }) => objectName('Volume', metadata.name))
      .join(', ');
  const ended = previewsEndedBy(before, body, nowMs);
  const others = before.status.deployments.map(({ branch }) => branch).filter((one) => !ended.includes(one));
  const lost = dataOf(ended);
  const atRisk = body.url === before.spec.url ? '' : dataOf(others);
  const parts = [
    ended.length > 0 && `the previews of ${ended.join(', ')}${lost && `, and the data in ${lost}`}`,
    atRisk !== '' && `the data in ${atRisk} unless the new repository has the branches of their previews`,
  ].filter((part) => part !== false);
  return parts.length === 0 ? undefined : printable(`this deletes ${parts.join('; and ')}`);
}

/** The branches whose previews the next poll would delete, because of `body`. */
function previewsEndedBy(
  { spec, status }: Repository,
  body: RepositoryBody,
  nowMs: number,
): readonly string[] {
  const keeps = (
    { previews, branch: production }: RepositoryBody,
    { branch, startedAt }: Deployment,
  ): boolean =>
    previews !== undefined &&
    branch !== production &&
    matchesGlob(previews.branches, branch) &&
    nowMs - Date.parse(startedAt) < (previews.expireSeconds ?? gitLimits.previewSecondsDefault) * 1_000;
  return status.deployments
    .filter((one) => one.preview === true && one.state !== 'expired' && keeps(spec, one) && !keeps(body, one))
    .map(({ branch }) => branch);
}
