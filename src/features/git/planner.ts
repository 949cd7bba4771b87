// Plans the first deployment of a repository that is not followed yet. It writes nothing to the log, not even the token.

import { OrionError } from '../../lib/errors.ts';
import { clusterFactsOf } from '../../model/commit-plan.ts';
import { clusterSizeOf } from '../../model/data-facts.ts';
import type { RepositoryPlan } from '../../protocol/api/deploy.ts';
import { assertNoComposeData } from '../../server/dispatcher/compose-data.ts';
import { stackSourceIn } from './content.ts';
import { gitLimits } from './limits.ts';
import { mainHead } from './poll.ts';
import type { PlanBody } from './schema.ts';
import { GitError, type GitHost, gitNodesOf, whyNoGitNode } from './scope.ts';

export class RepositoryPlanner {
  readonly #host: GitHost;
  #running = 0;

  constructor(host: GitHost) {
    this.#host = host;
  }

  /** Throws BUSY, or INVALID if the repository cannot be read or deployed. */
  async plan(app: string, body: PlanBody): Promise<RepositoryPlan> {
    if (this.#running >= gitLimits.plansMax)
      throw new OrionError('BUSY', 'Other repositories are being planned; retry later.');
    this.#running += 1;
    try {
      return await this.#onAnyNode(app, body);
    } finally {
      this.#running -= 1;
    }
  }

  async #onAnyNode(app: string, body: PlanBody): Promise<RepositoryPlan> {
    const signal = AbortSignal.timeout(gitLimits.planMs);
    const work = { credentials: body.token === undefined ? body.credentials : app, role: body.role };
    let problem = whyNoGitNode(this.#host);
    for (const node of gitNodesOf(this.#host, work).slice(0, gitLimits.nodesTriedMax)) {
      try {
        return await this.#onNode(node, app, body, signal);
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        problem = `${error.message} (on ${node})`;
        if (signal.aborted) break;
      }
    }
    throw new OrionError('INVALID', `Cannot read the repository: ${problem}`);
  }

  async #onNode(node: string, app: string, body: PlanBody, signal: AbortSignal): Promise<RepositoryPlan> {
    const {
      git,
      agents,
      bodies,
      registrar,
      peer: { view },
    } = this.#host;
    const { token, branch: wanted, path = '.', variables, ...given } = body;
    const unstored = token === undefined ? undefined : registrar.sealSecret(app, Buffer.from(token));
    const remote = { ...given, ...(unstored && { credentials: unstored.name, unstored }) };
    const listed = await git.list(node, remote, signal);
    if (listed.kind === 'failed') throw new GitError(listed.message);
    const heads = listed.branches.map(({ name, commit }) => ({ branch: name, commit }));
    const { branch, commit } = mainHead(heads, wanted, listed.defaultBranch);
    const cluster = clusterFactsOf(app, {
      isSecure: view.security.cluster?.mode === 'locked',
      ...clusterSizeOf(this.#host.peer.cluster()),
      nodes: [...view.nodes.values()],
      // The plan must not keep the variables and ports of an earlier attempt.
      services: [...view.services.values()].filter(({ metadata }) => metadata.owner !== app),
      settings: [...view.settings.values()],
      volumes: [...view.table('volume').values()],
      stacks: stackSourceIn(this.#host, body.role),
    });
    const trusted = { ...remote, knownHosts: remote.knownHosts ?? listed.knownHosts };
    const prepared = await git.prepare(node, trusted, { commit, path, app, cluster, variables }, signal);
    if (prepared.kind === 'failed') throw new GitError(prepared.message);
    if (prepared.kind === 'rejected') throw new OrionError('INVALID', prepared.message);
    const { archives: _archives, ...plan } = prepared.plan;
    if (plan.basis === 'compose')
      await assertNoComposeData(
        { view, agents },
        app,
        await bodies.manifests({ text: plan.manifests, format: 'json' }),
      );
    return { ...plan, branch, commit: prepared.commit };
  }
}
