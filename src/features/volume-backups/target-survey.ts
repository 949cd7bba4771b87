// Establishes the identity of a backup target (agent/volume-backups/identity.ts). targets.ts calls `survey`,
// which asks several nodes what they find at the target's location.
//
// - An identity that the target already has is adopted. One is created only if none is found.
// - Two nodes must see the same identity at a path, because a share that is not mounted looks like an empty
//   directory. Only a user may name a single node instead.
// - A target from 0.3.0 has backups but no identity. It gets one where its last backups are, even if only one
//   node sees them.
// - A restored cluster creates no identity, since its target has had one.
// - A node that could not look, such as without restic or after a timeout, says nothing about the target.

import type { Sighting } from '../../protocol/agent/backup-orders.ts';

export interface Survey {
  readonly target: string;
  /** Connected nodes, the preferred one first. */
  readonly nodes: readonly string[];
  /** How many nodes must see the same identity. */
  readonly quorum: 1 | 2;
  /** In a restored cluster, the identity from before the restore. */
  readonly inherited: string | undefined;
  /**
   * One probe for each of a few repositories with a recorded backup. It tells whether a node finds that
   * backup.
   */
  readonly evidence: readonly ((node: string) => Promise<boolean>)[];
  readonly sight: (node: string, create: boolean) => Promise<Sighting>;
}

export interface Found {
  readonly id: string;
  readonly seenBy: readonly string[];
  /** The nodes that do not see an identity which too few nodes have confirmed. */
  readonly unconfirmedBy: readonly string[];
}

type NodeSighting = Sighting & { readonly node: string };

/** The survey is inconclusive, because a node could not look. */
export interface Failed {
  readonly failure: string;
}

/** Whether the node could not look at the target at all. */
export const hasFailed = ({ id, mayBeMissing }: Sighting): boolean =>
  id === undefined && mayBeMissing !== true;

function failureIn(seen: readonly NodeSighting[]): Failed | undefined {
  const failed = seen.find(hasFailed);
  return failed && { failure: `on ${failed.node}, ${failed.error}` };
}

/** Finds or creates the identity. A string says why the target cannot have one, with a hint. */
export async function survey(options: Survey): Promise<Found | Failed | string> {
  const { target, nodes, quorum, inherited, evidence, sight } = options;
  const look = (): Promise<readonly NodeSighting[]> =>
    Promise.all(nodes.map(async (node) => ({ node, ...(await sight(node, false)) })));
  const accept = `\`orion target accept ${target}\``;
  const [first] = nodes;
  if (first === undefined) return { failure: 'no node is connected to run restic' };
  let seen = await look();
  const known = foundIn(seen, inherited, 1);
  if (known !== undefined) return known;
  if (inherited === undefined && evidence.length > 0) return surveyWithEarlierBackups(options, look, seen);
  const creator =
    inherited === undefined && agreedIdentity(seen, quorum) === undefined ? chooseCreator(seen) : undefined;
  if (creator !== undefined && nodes.length >= quorum) {
    const created = { node: creator, ...(await sight(creator, true)) };
    if (created.error !== undefined) return failureIn([created]) ?? `on ${creator}, ${created.error}`;
    seen = await look();
  }
  const agreed = agreedIdentity(seen, quorum);
  if (agreed !== undefined) return agreed;
  const failed = failureIn(seen);
  if (failed !== undefined) return failed;
  const finder = seen.find(({ id }) => id !== undefined)?.node;
  if (inherited !== undefined && finder === undefined)
    return `no node finds its identity (on ${first}, ${seen[0]?.error}): mount it, or if it was replaced, run ${accept}`;
  const other = seen.find(({ node }) => node !== finder);
  const alone = `if only ${finder ?? first} can have it, run \`orion target accept ${target} --node ${finder ?? first}\``;
  return nodes.length < quorum
    ? `a second node must see it, and only ${first} is connected: connect another, or ${alone}`
    : `two nodes must see the same directory, and ${other?.node} does not (${other?.error ?? 'it sees another one'}): mount it on each node, or ${alone}`;
}

/** Creates the identity where the earlier backups are. */
async function surveyWithEarlierBackups(
  { target, nodes, quorum, evidence, sight }: Survey,
  look: () => Promise<readonly NodeSighting[]>,
  seen: readonly NodeSighting[],
): Promise<Found | Failed | string> {
  for (const finds of evidence) {
    const results = await Promise.all(nodes.map((node) => finds(node)));
    const home = nodes[results.indexOf(true)];
    if (home === undefined) continue;
    const { id, error } = await sight(home, true);
    const found = id === undefined ? undefined : foundIn(await look(), id, 1);
    if (found === undefined) return `on ${home}, ${error ?? 'its new identity cannot be read'}`;
    const isConfirmed = found.seenBy.length >= quorum;
    return {
      ...found,
      unconfirmedBy: isConfirmed ? [] : nodes.filter((node) => !found.seenBy.includes(node)),
    };
  }
  return (
    failureIn(seen) ??
    `no node finds its earlier backups: mount it and check its secrets, or if it was replaced, run \`orion target accept ${target}\``
  );
}

function foundIn(seen: readonly NodeSighting[], id: string | undefined, quorum: number): Found | undefined {
  const seenBy = seen.flatMap((one) => (one.id === id ? one.node : []));
  return id !== undefined && seenBy.length >= quorum ? { id, seenBy, unconfirmedBy: [] } : undefined;
}

/** The identity that most nodes see, if at least `quorum` do. */
const agreedIdentity = (seen: readonly NodeSighting[], quorum: number): Found | undefined =>
  seen
    .flatMap(({ id }) => foundIn(seen, id, quorum) ?? [])
    .toSorted((a, b) => b.seenBy.length - a.seenBy.length)[0];

/**
 * A node on which the path is most likely mounted: each node may have a disk there, but the user has made the directory on one.
 * If such a node has an identity that no other sees, two others may still agree.
 */
function chooseCreator(all: readonly NodeSighting[]): string | undefined {
  const seen = all.filter((one) => !hasFailed(one));
  const depth = Math.max(...seen.map(({ mountDepth }) => mountDepth));
  const mounted = seen.filter(({ mountDepth }) => mountDepth === depth);
  const prepared = mounted.filter(({ id, hasDirectory }) => id !== undefined || hasDirectory === true);
  const likely = prepared.length > 0 ? prepared : mounted;
  const blank = likely.filter(({ id }) => id === undefined);
  return blank.length === likely.length || blank.length >= 2 ? blank[0]?.node : undefined;
}
