// Sends the commit statuses of a repository to its forge, one at a time, so that `pending` never overtakes a result.
// A status may be sent twice. It omits the reason of a failure, because the output of a replica may be private.
//
// A commit that is replaced during its rollout appears as failed, or on GitLab as cancelled.

import { backoffMs } from '../../lib/backoff.ts';
import { messageOf } from '../../lib/errors.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { Endpoints } from '../../views/apps/endpoints.ts';
import { gitLimits } from './limits.ts';
import type { Report, Repository } from './schema.ts';
import type { Scope } from './scope.ts';
import { reportsStatuses } from './state/deployments.ts';

type Update = Report | (Omit<Report, 'result'> & { readonly result: 'deploying' });

interface Attempts {
  readonly failures: number;
  readonly dueMs: number;
  readonly error?: string;
}

const statuses = {
  deploying: { state: 'pending', description: 'Deploying' },
  deployed: { state: 'success', description: 'Deployed' },
  failed: { state: 'failure', description: 'Failed; `orion git ls` shows why' },
  superseded: { state: 'failure', isCancelled: true, description: 'Replaced before its rollout ended' },
} as const;

const keyOf = ({ owner, commit, result }: Update): string => `${owner} ${commit} ${result}`;

const updatesOf = ({ status }: Repository): readonly Update[] => [
  ...status.deployments.flatMap(({ owner, commit, branch, state }) =>
    state === 'deploying' ? [{ owner, commit: commit.id, branch, result: state }] : [],
  ),
  ...status.unreported,
];

export class StatusReporter extends LeaderLoop {
  readonly #scope: Scope;
  /** Each status has its own back-off, because the forge may refuse one commit for good. */
  readonly #attempts = new Map<string, Attempts>();

  constructor(scope: Scope) {
    super((error) => scope.onError(error));
    this.#scope = scope;
  }

  get warnings(): readonly string[] {
    const errors = [...this.#attempts.values()].flatMap(({ error }) => error ?? []);
    return errors.slice(-1).map((error) => `cannot report a commit status: ${error}`);
  }

  protected override next(): (() => Promise<unknown>) | undefined {
    const { repository, host } = this.#scope;
    if (!reportsStatuses(repository)) return undefined;
    const updates = updatesOf(repository);
    const keys = new Set(updates.map(keyOf));
    for (const key of this.#attempts.keys()) if (!keys.has(key)) this.#attempts.delete(key);
    const due = updates.find(
      (one) => (this.#attempts.get(keyOf(one))?.dueMs ?? 0) <= host.clock.monotonicMs(),
    );
    return due === undefined || this.#scope.gitNodes().length === 0 ? undefined : () => this.#send(due);
  }

  async #send(update: Update): Promise<void> {
    const scope = this.#scope;
    const { git, clock, random } = scope.host;
    const key = keyOf(update);
    const status = {
      commit: update.commit,
      branch: update.branch,
      context: `orion/${update.owner}`,
      ...statuses[update.result],
      ...this.#link(update),
    };
    try {
      await scope.onNode((node, remote) => git.report(node, remote, status, scope.signal));
      if (update.result === 'deploying') this.#attempts.set(key, { failures: 0, dueMs: Infinity });
      else await scope.propose({ kind: 'repository.reported', ...scope.planned, report: update });
    } catch (error) {
      const failures = this.#attempts.get(key)?.failures ?? 0;
      const dueMs = clock.monotonicMs() + backoffMs(failures, random(), gitLimits.retry);
      this.#attempts.set(key, { failures: failures + 1, dueMs, error: messageOf(error) });
      throw error;
    }
  }

  /** A success links to the first route of its owner. */
  #link({ owner, result }: Update): { readonly targetUrl?: string } {
    const { view } = this.#scope.host.peer;
    const route = [...view.table('route').values()].find(
      ({ metadata, spec }) => metadata.owner === owner && spec.host?.includes('*') === false,
    );
    if (result !== 'deployed' || route === undefined) return {};
    const network = { routes: [], nodes: view.nodes.values(), addresses: view.table('address').values() };
    const targetUrl = new Endpoints(network).ofRoute(route);
    return targetUrl === undefined ? {} : { targetUrl };
  }
}
