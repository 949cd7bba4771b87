// The context of the leader's work on one repository. A scope ends with the term, or with the repository's spec.

import { present } from '../../lib/assert.ts';
import { isOrionError, messageOf, passingCodes } from '../../lib/errors.ts';
import type { GitRemote } from '../../model/git-remote.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { mayEntrust, trustHint } from '../../model/security/node-trust.ts';
import type { GitFailure } from '../../protocol/agent/git.ts';
import type { Archives } from '../../protocol/api/archives.ts';
import { accepted } from '../../server/api/context.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { FeatureHost } from '../../server/feature.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { type GitCalls, type GitWork, needsTrust } from './calls.ts';
import { gitLimits } from './limits.ts';
import type { GitCommand, PlannedFor, Repository } from './schema.ts';

export interface GitHost extends Pick<
  FeatureHost,
  'bodies' | 'registrar' | 'openSecret' | 'clock' | 'random' | 'log'
> {
  readonly peer: Pick<ControlPlane, 'view' | 'cluster' | 'propose' | 'proposeAsLeader' | 'readBarrier'>;
  readonly agents: Pick<FeatureHost['agents'], 'call'>;
  readonly git: Pick<GitCalls, 'canUse' | 'list' | 'prepare' | 'report'>;
  readonly archives: () => Pick<Archives, 'ensure' | 'sort' | 'read'>;
}

/** A failure of the network, the server or a node. It says nothing about a commit. */
export class GitError extends Error {}

/** An agent's session ended during the call, or the call timed out. */
export class InterruptedError extends GitError {}

const isFailure = (result: { readonly kind: string }): result is GitFailure => result.kind === 'failed';

const nodesWithGit = ({ peer, git }: GitHost): readonly string[] =>
  workersOf(peer.view.nodes.values())
    .map(({ metadata }) => metadata.name)
    .filter((node) => git.canUse(node));

/** The nodes that may do `work`, the trusted ones first. */
export function gitNodesOf(host: GitHost, work: GitWork): readonly string[] {
  const able = nodesWithGit(host);
  const trusted = able.filter((node) => mayEntrust(host.peer.view, node));
  return needsTrust(work) ? trusted : [...new Set([...trusted, ...able])];
}

/** Why {@link gitNodesOf} is empty. */
export function whyNoGitNode(host: GitHost): string {
  const able = nodesWithGit(host);
  return able.length === 0
    ? 'no connected node has git: install it on one'
    : `a repository with credentials or the role admin needs a trusted node, and none that is connected has git: ${trustHint(able)}`;
}

export class Scope {
  readonly host: GitHost;
  /** Part of each command. */
  readonly planned: PlannedFor;
  readonly #ended = new AbortController();
  /** Selects the first node to try, among the trusted ones and among the others. A failure advances it. */
  readonly #turns: Record<'trusted' | 'others', number>;

  constructor(host: GitHost, term: number, { metadata: { name, uid, generation } }: Repository) {
    this.host = host;
    this.planned = { fence: { term }, name, uid, generation };
    const lot = Math.floor(host.random() * host.peer.view.nodes.size);
    this.#turns = { trusted: lot, others: lot };
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Its current row. Throws once the scope has ended. */
  get repository(): Repository {
    this.signal.throwIfAborted();
    return present(
      this.host.peer.view.table('repository').get(this.planned.name),
      'a deletion ends the scope',
    );
  }

  end(): void {
    this.#ended.abort();
  }

  gitNodes(): readonly string[] {
    return gitNodesOf(this.host, this.repository.spec);
  }

  /** Tries a few nodes, because one may lack a program or a route to the server. Throws GitError. */
  async onNode<Result extends { readonly kind: string }>(
    call: (node: string, remote: GitRemote) => Promise<Result>,
  ): Promise<Exclude<Result, GitFailure>> {
    let problem = whyNoGitNode(this.host);
    // Each call starts with the trusted nodes: even a developer's plan can have any secret sent to its author.
    for (const group of ['trusted', 'others'] as const) {
      const nodes = this.gitNodes().filter(
        (node) => mayEntrust(this.host.peer.view, node) === (group === 'trusted'),
      );
      const first = this.#turns[group] % nodes.length;
      for (const node of [...nodes.slice(first), ...nodes.slice(0, first)].slice(
        0,
        gitLimits.nodesTriedMax,
      )) {
        const { spec, status } = this.repository;
        const result = await call(node, { ...spec, knownHosts: spec.knownHosts ?? status.knownHosts });
        this.signal.throwIfAborted();
        if (!isFailure(result)) return result as Exclude<Result, GitFailure>;
        problem = `${result.message} (on ${node})`;
        this.#turns[group] = nodes.indexOf(node) + 1;
      }
    }
    throw problem.startsWith(noResponse) ? new InterruptedError(problem) : new GitError(problem);
  }

  /** Throws if apply refuses it. */
  async propose(command: GitCommand): Promise<void> {
    accepted((await this.host.peer.proposeAsLeader(this.planned.fence.term, command)).result);
  }

  /** Logs an error unless it is expected. */
  onError(error: unknown): void {
    if (this.signal.aborted || error instanceof GitError || isOrionError(error, 'STALE', ...passingCodes))
      return;
    this.host.log(
      { repository: this.planned.name, error: messageOf(error) },
      'failed to follow a repository',
    );
  }
}
