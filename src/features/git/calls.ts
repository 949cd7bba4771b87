// Asks agents to run git for followed repositories. Calls never reject: every problem is a result of the kind `failed`.

import type { GitRemote } from '../../model/git-remote.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { repositoryUse } from '../../model/security/secret-uses.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import {
  type CommitStatus,
  type GitCall,
  type GitFailure,
  listGitBranches,
  type ListResult,
  type Preparation,
  prepareGitCommit,
  type PrepareResult,
  reportGitStatus,
  type ReportResult,
} from '../../protocol/agent/git.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { Deliver } from '../../server/dispatcher/secrets.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { reservationsIn } from '../../server/state/secret-users.ts';
import type { View } from '../../server/state/view.ts';

export interface GitWork {
  readonly credentials?: string | undefined;
  /** With which its plans are applied. */
  readonly role?: 'developer' | 'admin' | undefined;
}

export const needsTrust = ({ credentials, role }: GitWork): boolean =>
  credentials !== undefined || role === 'admin';

type Remote = GitRemote &
  GitWork & {
    /** The secret of `credentials`, if the cluster does not have it. */
    readonly unstored?: SealedSecret;
    /** A developer chose the server. The secret may have been reserved since. */
    readonly byDeveloper?: true | undefined;
  };

interface GitCallsOptions {
  readonly view: View;
  readonly agents: Agents;
  readonly deliver: Deliver;
}

const untrusted: GitFailure = { kind: 'failed', message: 'the node is not trusted' };

export class GitCalls {
  readonly #options: GitCallsOptions;

  constructor(options: GitCallsOptions) {
    this.#options = options;
  }

  /** Whether the node is connected, and has git. */
  canUse(node: string): boolean {
    const { view, agents } = this.#options;
    return agents.isConnected(node) && view.nodes.get(node)?.status.git !== false;
  }

  list(node: string, remote: Remote, signal: AbortSignal): Promise<ListResult> {
    return this.#call(node, remote, (agents, access) =>
      agents.call(node, listGitBranches, access, { signal }),
    );
  }

  prepare(
    node: string,
    remote: Remote,
    preparation: Preparation,
    signal: AbortSignal,
  ): Promise<PrepareResult> {
    return this.#call(node, remote, (agents, access) =>
      agents.call(node, prepareGitCommit, { ...access, preparation }, { signal }),
    );
  }

  async report(
    node: string,
    remote: Remote,
    status: CommitStatus,
    signal: AbortSignal,
  ): Promise<ReportResult> {
    if (remote.credentials === undefined || remote.forge === 'none') return { kind: 'skipped' };
    return this.#call(node, remote, (agents, access) =>
      agents.call(node, reportGitStatus, { ...access, status }, { signal }),
    );
  }

  async #call<Result>(
    node: string,
    { url, credentials, knownHosts, ca, forge, forgeUrl, unstored, role, byDeveloper }: Remote,
    ask: (
      agents: Agents,
      access: Pick<GitCall, 'remote' | 'secret'>,
    ) => Promise<{ readonly result: Result } | undefined>,
  ): Promise<Result | GitFailure> {
    const { view, agents, deliver } = this.#options;
    const isBarred = (): boolean => needsTrust({ credentials, role }) && !mayEntrust(view, node);
    if (isBarred()) return untrusted;
    if (!agents.isConnected(node)) return { kind: 'failed', message: noResponse };
    const use = repositoryUse({ credentials });
    const user = byDeveloper && use && reservationsIn(rowsOf(view))(use.secret);
    if (user !== undefined) {
      const message = `the secret "${credentials}" belongs to ${renderReason(user)}, and a developer chose this URL: use another secret, or follow the repository again as admin`;
      return { kind: 'failed', message };
    }
    const secret = use && deliver(node, use, unstored);
    if (credentials !== undefined && secret === undefined) {
      const message = `the secret "${credentials}" is not available: set it with \`orion secret set ${credentials}\``;
      return { kind: 'failed', message };
    }
    const remote = { url, credentials, knownHosts, ca, forge, forgeUrl };
    const response = await ask(agents, { remote, secret });
    if (isBarred()) return untrusted; // An admin may have decided that meanwhile.
    return response?.result ?? { kind: 'failed', message: noResponse };
  }
}
