// One poll: lists the branches of a repository, and deploys those that have a new commit.

import { isOrionError, messageOf, OrionError, passingCodes } from '../../lib/errors.ts';
import { randomId } from '../../lib/hash.ts';
import type { DeploymentStart, Origin } from '../../model/command.ts';
import { localTimeZone, unlessUtc } from '../../model/schedule-zones.ts';
import type { GitFailure, PrepareResult } from '../../protocol/agent/git.ts';
import { accepted } from '../../server/api/context.ts';
import { assertNoComposeData } from '../../server/dispatcher/compose-data.ts';
import { consentFor } from './consent.ts';
import { contentOf, factsFor } from './content.ts';
import { keptFiles } from './kept-files.ts';
import { gitLimits } from './limits.ts';
import { planPreviews } from './preview-branches.ts';
import type { GitCommand, Target } from './schema.ts';
import { GitError, InterruptedError, type Scope } from './scope.ts';
import { boundedMessage, wasTried } from './state/deployments.ts';

interface Head {
  readonly branch: string;
  readonly commit: string;
}

/** Returns warnings about previews. Throws if it cannot read the followed branch. */
export async function poll(scope: Scope): Promise<string[]> {
  const { main, heads } = await listBranches(scope).catch(async (error: unknown) => {
    await reconcilePreviews(scope, undefined, undefined); // the user may have turned them off
    throw error;
  });
  const owner = scope.planned.name;
  if (!wasTried(scope.repository, owner, main.commit)) {
    await deploy(scope, { ...main, owner }).catch(async (error: unknown) => {
      // A commit may never become fetchable, as when its submodule is gone.
      if (error instanceof GitError) await reconcilePreviews(scope, main.branch, heads);
      throw error;
    });
  }
  return reconcilePreviews(scope, main.branch, heads);
}

async function listBranches(scope: Scope): Promise<{ main: Head; heads: readonly Head[] }> {
  const { branches, defaultBranch, knownHosts } = await scope.onNode((node, remote) =>
    scope.host.git.list(node, remote, scope.signal),
  );
  const { spec, status } = scope.repository;
  if (knownHosts !== undefined && (spec.knownHosts ?? status.knownHosts) === undefined)
    await scope.propose({ kind: 'repository.trust', ...scope.planned, knownHosts });
  const heads = branches.map(({ name, commit }) => ({ branch: name, commit }));
  return { main: mainHead(heads, spec.branch, defaultBranch), heads };
}

/** The head of the `wanted` branch, or else of the default one. Throws GitError. */
export function mainHead(
  heads: readonly Head[],
  wanted: string | undefined,
  defaultBranch: string | undefined,
): Head {
  // HEAD of a bare repository often names a branch that was never pushed.
  const names = wanted === undefined ? [defaultBranch, 'main', 'master'] : [wanted];
  const [main] = names.flatMap((name) => heads.find(({ branch }) => branch === name) ?? []);
  if (main !== undefined) return main;
  throw new GitError(
    wanted === undefined
      ? 'the repository has no default branch: push one, or follow URL#BRANCH'
      : `the repository has no branch "${wanted}"`,
  );
}

async function reconcilePreviews(
  scope: Scope,
  production: string | undefined,
  heads: readonly Head[] | undefined,
): Promise<string[]> {
  const { spec, status } = scope.repository;
  const plan = planPreviews({
    name: scope.planned.name,
    branch: production,
    previews: spec.previews,
    heads,
    deployments: status.deployments,
    nowMs: scope.host.clock.wallMs(),
  });
  const warnings =
    plan.waiting.length === 0
      ? []
      : [boundedMessage(`over the limit of previews: ${plan.waiting.join(', ')}`)];
  const attempt = (branch: string, work: Promise<void>): Promise<void> =>
    work.catch((error: unknown) => {
      scope.onError(error);
      warnings.push(`preview of ${branch}: ${messageOf(error)}`);
    });
  for (const { preview, branch, owner } of status.deployments) {
    const expired = plan.expire.includes(branch);
    if (preview === true && (expired || plan.remove.includes(branch)))
      await attempt(branch, removePreview(scope, owner, expired));
  }
  for (const head of plan.deploy) {
    const others = scope.repository.status.deployments.filter(({ owner }) => owner !== head.owner);
    if (others.length < gitLimits.deploymentsMax)
      await attempt(head.branch, deploy(scope, { ...head, preview: true }));
    else warnings.push(`preview of ${head.branch}: too many previews have expired; delete their branches`);
  }
  return warnings;
}

/** It has no role, because a refusal would be repeated with each poll. */
const removePreview = (scope: Scope, owner: string, expired: boolean): Promise<void> =>
  submit(
    scope,
    { kind: 'preview.remove', ...scope.planned, owner, expired },
    { method: 'DELETE', path: `previews/${owner}` },
  );

/** Applies the commit, or records why that is impossible. Throws if a later try may succeed. */
async function deploy(scope: Scope, head: Head & Pick<Target, 'owner' | 'preview'>): Promise<void> {
  const { host, planned } = scope;
  const { path = '.', role, variables } = scope.repository.spec;
  const prepare = (
    commit: string,
    of: Pick<Target, 'preview'>,
    files: readonly string[] | undefined,
  ): Promise<Exclude<PrepareResult, GitFailure>> => {
    const preparation = {
      commit,
      path,
      app: planned.name,
      cluster: factsFor(scope, of),
      ...(of.preview !== true && { variables }),
      ...(files && { files: [...files] }),
    };
    return scope.onNode((node, remote) => host.git.prepare(node, remote, preparation, scope.signal));
  };
  const detectIn = async (commit: string): Promise<readonly string[] | undefined> => {
    const earlier = await prepare(commit, {}, []).catch((error: unknown) => {
      if (error instanceof InterruptedError || !(error instanceof GitError)) throw error;
      return undefined; // A forced push may have removed it.
    });
    return earlier?.kind === 'prepared' ? earlier.plan.files : undefined;
  };
  const files = await keptFiles(scope, head, detectIn);
  const prepared = await prepare(head.commit, head, files);
  const target = { ...head, commit: { author: '', message: '', ...prepared.commit, id: head.commit } };
  const reject = (message: string): Promise<void> =>
    scope.propose({ kind: 'deployment.reject', ...planned, target, message: boundedMessage(message) });
  if (prepared.kind === 'rejected') return reject(prepared.message);
  try {
    const content = await contentOf(scope, target, prepared.plan);
    if (prepared.plan.basis === 'compose' && target.preview !== true)
      await assertNoComposeData(
        { view: host.peer.view, agents: host.agents },
        target.owner,
        content.manifests,
      );
    const consent = consentFor(scope, target, prepared.plan, content);
    if (consent !== undefined)
      return await scope.propose({ kind: 'deployment.reject', ...planned, target, ...consent });
    const isAdmin = role === 'admin' && target.preview !== true;
    await submit(
      scope,
      { kind: 'deployment.start', ...planned, target, content },
      { method: 'POST', path: `commits/${head.commit}`, ...(!isAdmin && { role: 'developer' }) },
    );
  } catch (error) {
    if (!(error instanceof OrionError) || isTransient(error)) throw error;
    const issues = error.issues.map((issue) => `  ${issue.path}: ${issue.message}`);
    await reject([error.message, ...issues].join('\n'));
  }
}

const isTransient = (error: OrionError): boolean =>
  isOrionError(error, 'STALE', 'MISSING_ARCHIVE', ...passingCodes);

/** Proposes a command with the repository as its actor, so that it is audited and apply checks its role. */
async function submit(
  scope: Scope,
  command: GitCommand | DeploymentStart,
  request: Pick<Origin, 'method' | 'path' | 'role'>,
): Promise<void> {
  const { name } = scope.repository.metadata;
  const origin = {
    ...request,
    actor: `git/${name}`,
    path: `/api/repositories/${name}/${request.path}`,
    from: '',
    agent: 'orion',
    operation: randomId(),
    timeZone: unlessUtc(localTimeZone()),
  };
  accepted((await scope.host.peer.propose(command, origin)).result);
}
