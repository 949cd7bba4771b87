// Decides from the list of branches which previews to deploy, expire and remove.
//
// B1. A branch keeps its owner while it has a deployment, whatever other branches appear.
// B2. An expired preview returns only with a new commit.
// B3. Without a list of branches, no preview is removed or expires: its branch may have a new commit.
// B4. At the limit, new branches wait. They never displace a preview.

import { matchesGlob } from '../../lib/branch-glob.ts';
import { previewOwner } from './preview-names.ts';
import type { Deployment, Repository } from './schema.ts';

interface Head {
  readonly branch: string;
  readonly commit: string;
}

export interface Branches {
  /** Of the repository. */
  readonly name: string;
  /** The branch of production. */
  readonly branch: string | undefined;
  readonly previews: Repository['spec']['previews'];
  /** Undefined if the listing has failed. */
  readonly heads: readonly Head[] | undefined;
  readonly deployments: readonly Deployment[];
  readonly nowMs: number;
}

interface PreviewSteps {
  /** `deploy` counts on the places that `remove` and `expire` free. */
  readonly remove: readonly string[];
  readonly expire: readonly string[];
  readonly deploy: readonly (Head & { readonly owner: string })[];
  readonly waiting: readonly string[];
}

const noSteps: PreviewSteps = { remove: [], expire: [], deploy: [], waiting: [] };

export function planPreviews({
  name,
  branch: production,
  previews,
  heads,
  deployments,
  nowMs,
}: Branches): PreviewSteps {
  const existing = deployments.filter(({ preview }) => preview);
  if (previews === undefined) return { ...noSteps, remove: branchesOf(existing) };
  // B3. An empty list is more likely a server that has lost its data.
  if (heads === undefined || heads.length === 0) return noSteps;
  const wanted = new Map(
    heads
      .filter(({ branch }) => branch !== production && matchesGlob(previews.branches, branch))
      .map(({ branch, commit }) => [branch, commit]),
  );
  const live = existing.filter(({ branch, state }) => wanted.has(branch) && state !== 'expired');
  const expired = live.filter(
    ({ branch, commit, startedAt }) =>
      wanted.get(branch) === commit.id && nowMs - Date.parse(startedAt) >= previews.expireSeconds * 1_000,
  );
  const byBranch = new Map(existing.map((one) => [one.branch, one]));
  const owners = new Set(deployments.map(({ owner }) => owner));
  const deploy: PreviewSteps['deploy'][number][] = [];
  const waiting: string[] = [];
  let free = previews.max - live.length + expired.length;
  for (const [branch, commit] of wanted) {
    const before = byBranch.get(branch);
    const isRetried = before?.retry === true && live.includes(before) && !expired.includes(before);
    if (before?.commit.id === commit && !isRetried) continue; // B2
    const needsPlace = before === undefined || before.state === 'expired';
    if (needsPlace && free <= 0) {
      waiting.push(branch); // B4
      continue;
    }
    if (needsPlace) free -= 1;
    const owner = before?.owner ?? previewOwner(name, branch, owners); // B1
    owners.add(owner);
    deploy.push({ branch, commit, owner });
  }
  const gone = existing.filter(({ branch }) => !wanted.has(branch));
  return { remove: branchesOf(gone), expire: branchesOf(expired), deploy, waiting };
}

const branchesOf = (deployments: readonly Deployment[]): readonly string[] =>
  deployments.map(({ branch }) => branch);
