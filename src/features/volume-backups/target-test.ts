// Tests whether nodes can use a backup target now: each must find its identity and write a lock there, and the password must open
// the repositories that exist. A new target gets its identity, as with its first backup.

import { messageOf } from '../../lib/errors.ts';
import type { BackupTarget } from '../../model/objects.ts';
import { isPath, replacedHint } from '../../model/volumes/targets.ts';
import type { Sighting } from '../../protocol/agent/backup-orders.ts';
import type { TargetTest } from './schema.ts';
import { hasFailed } from './target-survey.ts';

interface TestOptions {
  readonly target: BackupTarget;
  readonly nodes: readonly string[];
  /** It was just added, so its password has never been used. */
  readonly isNew: boolean;
  /** Looks at the repository of the password. */
  readonly tryPassword: (node: string, create: boolean) => Promise<Sighting>;
  /** Those that may have a repository there. */
  readonly volumes: readonly string[];
  /** Resolves to the identity of the target, or rejects with the reason. */
  readonly identify: () => Promise<string | undefined>;
  readonly sight: (node: string) => Promise<Sighting>;
  /** Resolves to the reason if the repository exists, and does not open. */
  readonly open: (node: string, volume: string) => Promise<string | undefined>;
}

type NodeSighting = Sighting & { readonly node: string };

const failed = (...problems: string[]): TargetTest => ({ nodes: [], problems });

export async function testTarget(tested: TestOptions): Promise<TargetTest> {
  const { target, nodes, volumes, isNew, identify, sight, open } = tested;
  const look = (): Promise<readonly NodeSighting[]> =>
    Promise.all(nodes.map(async (node) => ({ node, ...(await sight(node)) })));
  if (nodes.length === 0) return failed('no node that can use it is connected: see `orion get nodes`');
  let seen = await look();
  const isBlank = seen.every(({ id }) => id === undefined);
  if (isBlank && !seen.some(({ mayBeMissing }) => mayBeMissing)) return failed(...problemsIn(target, seen));
  const isLocal = isBlank && isOnSystemDisk(target, seen);
  if (isLocal && !isNew)
    return failed(
      `${target.spec.repository} is on the system disk of ${nodes[0]}: mount its disk or share there, or to use it as it is, run \`orion target accept ${target.metadata.name}\``,
    );
  let identity: string | undefined;
  try {
    identity = await identify();
  } catch (error) {
    return failed(isPath(target.spec.repository) ? messageOf(error) : `${messageOf(error)}; ${remoteHint}`);
  }
  if (identity !== target.status.identity?.id) seen = await look();
  const working = seen.filter(({ id }) => id !== undefined && id === identity).map(({ node }) => node);
  const problems = problemsIn(
    target,
    seen.filter(({ node }) => !working.includes(node)),
  );
  const [reader] = working;
  for (const volume of volumes) {
    const error = reader && (await open(reader, volume));
    if (error !== undefined) return { nodes: [], problems: [...problems, error] };
  }
  if (!isNew || reader === undefined) return { nodes: working, problems };
  const { error, warnings } = await claimPassword(tested, reader, isBlank);
  if (error !== undefined) return failed(...problems, error);
  const local = `${target.spec.repository} is on the system disk of ${reader}, so these backups are lost with it: is its disk or share mounted?`;
  return { nodes: working, problems, warnings: isLocal ? [...warnings, local] : warnings };
}

/** Keeps a location from getting backups with two passwords, also if this cluster has none of the volumes there. */
async function claimPassword(
  { target, tryPassword }: TestOptions,
  node: string,
  isUnused: boolean,
): Promise<{ readonly error?: string; readonly warnings: string[] }> {
  const sighting = await tryPassword(node, isUnused);
  if (sighting.error === undefined) return { warnings: [] };
  if (isUnused || hasFailed(sighting)) return { error: sighting.error, warnings: [] };
  const { repository } = target.spec;
  return {
    warnings: [`orion has used ${repository} before: if it has backups, only their password opens them`],
  };
}

/** Without a second node, only this shows that the disk of a new target is not mounted. */
const isOnSystemDisk = ({ spec, status }: BackupTarget, seen: readonly NodeSighting[]): boolean =>
  isPath(spec.repository) && status.identity === undefined && seen.length === 1 && seen[0]?.mountDepth === 0;

const remoteHint = 'check its address, and that its credentials may write there';

/** Lists each cause once, with its nodes. */
function problemsIn({ metadata, spec, status }: BackupTarget, failures: readonly NodeSighting[]): string[] {
  const hint = isPath(spec.repository) ? 'check that it is mounted and writable' : remoteHint;
  const causeOf = ({ error, mayBeMissing }: NodeSighting): string => {
    if (error === undefined) return `it has the identity of another target: ${replacedHint(metadata.name)}`;
    if (mayBeMissing === undefined) return error; // restic has not run, and the error has its own hint.
    const mayBeReplaced = mayBeMissing && status.identity !== undefined;
    return `${error}; ${hint}${mayBeReplaced ? `, or ${replacedHint(metadata.name)}` : ''}`;
  };
  return [...new Set(failures.map(causeOf))].map((cause) => {
    const nodes = failures.filter((one) => causeOf(one) === cause).map(({ node }) => node);
    return `on ${nodes.join(', ')}, ${cause}`;
  });
}
