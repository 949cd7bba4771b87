// Derives the state of a followed repository's deployments from its rows. The leader plans with it, and apply checks it again.

import { hash128 } from '../../../lib/hash.ts';
import type { Service } from '../../../model/objects.ts';
import { rolloutOf } from '../../../model/services/rollout.ts';
import { hasSameRevision } from '../../../server/state/apply/revision.ts';
import type { View } from '../../../server/state/view.ts';
import { gitLimits } from '../limits.ts';
import type { Deployment, Repository } from '../schema.ts';
import { plainText } from './plain-text.ts';

type Rows = Pick<View, 'assignmentsOfService' | 'revisionsOf'>;
type Result = { readonly state: 'deployed' } | { readonly state: 'failed'; readonly message: string };

export const deploymentOf = ({ status }: Repository, owner: string): Deployment | undefined =>
  status.deployments.find((one) => one.owner === owner);

/** A new leader neither repeats a commit, nor retries one that failed (G1 of src/features/git/schema.ts). */
export function wasTried(repository: Repository, owner: string, commit: string): boolean {
  const last = deploymentOf(repository, owner);
  return last?.commit.id === commit && last.retry !== true;
}

export const consentId = (losses: readonly string[]): string => hash128(JSON.stringify(losses)).slice(0, 12);

export const reportsStatuses = ({ spec }: Repository): boolean =>
  spec.credentials !== undefined && spec.forge !== 'none';

export const boundedMessage = (text: string): string => plainText(text.slice(0, gitLimits.messageCharsMax));

/** Undefined until one rollout has failed, or all are complete. */
export function resultOf(
  rollouts: Readonly<Record<string, number>>,
  rows: Rows,
  serviceOf: (name: string) => Service | undefined,
): Result | undefined {
  const results = Object.entries(rollouts)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, revision]) => {
      const service = serviceOf(name);
      return service === undefined ? failure(name, 'it was deleted') : rolloutResult(rows, service, revision);
    });
  const failed = results.find((one) => one?.state === 'failed');
  return failed ?? (results.includes(undefined) ? undefined : { state: 'deployed' });
}

function rolloutResult(rows: Rows, service: Service, revision: number): Result | undefined {
  const { name } = service.metadata;
  const { state, message, reverted, failed } = rolloutOf(service, rows.assignmentsOfService(name));
  const row = rows.revisionsOf(name).find((one) => one.revision === revision);
  const output = failed[0]?.message.split('\n').slice(1) ?? [];
  if (state === 'failed') return failure(name, reverted ?? [message, ...output].join('\n'));
  // A restart continues the rollout in a new revision, but an undo ends it.
  if (row !== undefined && row.result !== 'complete' && !hasSameRevision(row.spec, service.spec))
    return failure(name, row.message ?? `revision ${revision} was replaced before it was rolled out`);
  return state === 'complete' ? { state: 'deployed' } : undefined;
}

const failure = (service: string, reason: string): Result => ({
  state: 'failed',
  message: boundedMessage(`service/${service}: ${reason}`),
});
