// Finds the identity that a backup target should get, by asking nodes what they see there.
//
// I1. An identity that the target has is adopted. One is created only if none is found.
// I2. Two nodes must see the same identity at a path, because a share that is not mounted looks like an empty directory. Only a user
//     may name a single node instead.
// I3. A target of 0.3.0 gets its identity where its last backups are, even if only one node sees them.
// I4. A restored cluster creates none: its target has had one.
// I5. A node that could not look, such as without restic or after a timeout, shows nothing about the target.

import type { Sighting } from '../../protocol/agent/backup-orders.ts';

export interface Survey {
  readonly target: string;
  /** Connected nodes, the preferred one first. */
  readonly nodes: readonly string[];
  /** So many nodes must see the same identity (I2). */
  readonly witnesses: 1 | 2;
  /** I4: the identity from before the restore. */
  readonly inherited: string | undefined;
  /** I3: for each of some repositories with a recorded backup, whether a node finds that. */
  readonly evidence: readonly ((node: string) => Promise<boolean>)[];
  readonly sight: (node: string, create: boolean) => Promise<Sighting>;
}

export interface Found {
  readonly id: string;
  readonly seenBy: readonly string[];
  /** I3: the nodes that should have confirmed it. */
  readonly doubters: readonly string[];
}

type Seen = Sighting & { readonly node: string };

/** I5: why the outcome is unknown. */
export interface Failed {
  readonly failure: string;
}

/** Whether the node could not look at the target, which says nothing about the target itself (I5). */
export const hasFailed = ({ id, mayBeMissing }: Sighting): boolean =>
  id === undefined && mayBeMissing !== true;

function failureIn(seen: readonly Seen[]): Failed | undefined {
  const failed = seen.find(hasFailed);
  return failed && { failure: `on ${failed.node}, ${failed.error}` };
}

/** Or why there is none, with a hint. */
export async function survey(options: Survey): Promise<Found | Failed | string> {
  const { target, nodes, witnesses, inherited, evidence, sight } = options;
  const look = (): Promise<readonly Seen[]> =>
    Promise.all(nodes.map(async (node) => ({ node, ...(await sight(node, false)) })));
  const accept = `\`orion target accept ${target}\``;
  const [first] = nodes;
  if (first === undefined) return { failure: 'no node is connected to run restic' };
  let seen = await look();
  const known = foundIn(seen, inherited, 1);
  if (known !== undefined) return known;
  if (inherited === undefined && evidence.length > 0) return surveyEarlier(options, look, seen);
  const creator =
    inherited === undefined && agreedIn(seen, witnesses) === undefined ? creatorOf(seen) : undefined;
  if (creator !== undefined && nodes.length >= witnesses) {
    const created = { node: creator, ...(await sight(creator, true)) };
    if (created.error !== undefined) return failureIn([created]) ?? `on ${creator}, ${created.error}`;
    seen = await look();
  }
  const agreed = agreedIn(seen, witnesses);
  if (agreed !== undefined) return agreed;
  const failed = failureIn(seen);
  if (failed !== undefined) return failed;
  const seer = seen.find(({ id }) => id !== undefined)?.node;
  if (inherited !== undefined && seer === undefined)
    return `no node finds its identity (on ${first}, ${seen[0]?.error}): mount it, or if it was replaced, run ${accept}`;
  const other = seen.find(({ node }) => node !== seer);
  const alone = `if only ${seer ?? first} can have it, run \`orion target accept ${target} --node ${seer ?? first}\``;
  return nodes.length < witnesses
    ? `a second node must see it, and only ${first} is connected: connect another, or ${alone}`
    : `two nodes must see the same directory, and ${other?.node} does not (${other?.error ?? 'it sees another one'}): mount it on each node, or ${alone}`;
}

/** Creates the identity where the earlier backups are (I3). */
async function surveyEarlier(
  { target, nodes, witnesses, evidence, sight }: Survey,
  look: () => Promise<readonly Seen[]>,
  seen: readonly Seen[],
): Promise<Found | Failed | string> {
  for (const finds of evidence) {
    const results = await Promise.all(nodes.map((node) => finds(node)));
    const home = nodes[results.indexOf(true)];
    if (home === undefined) continue;
    const { id, error } = await sight(home, true);
    const found = id === undefined ? undefined : foundIn(await look(), id, 1);
    if (found === undefined) return `on ${home}, ${error ?? 'its new identity cannot be read'}`;
    const isConfirmed = found.seenBy.length >= witnesses;
    return { ...found, doubters: isConfirmed ? [] : nodes.filter((node) => !found.seenBy.includes(node)) };
  }
  return (
    failureIn(seen) ??
    `no node finds its earlier backups: mount it and check its secrets, or if it was replaced, run \`orion target accept ${target}\``
  );
}

function foundIn(seen: readonly Seen[], id: string | undefined, witnesses: number): Found | undefined {
  const seenBy = seen.flatMap((one) => (one.id === id ? one.node : []));
  return id !== undefined && seenBy.length >= witnesses ? { id, seenBy, doubters: [] } : undefined;
}

/** I1, I2: the one that most nodes see. */
const agreedIn = (seen: readonly Seen[], witnesses: number): Found | undefined =>
  seen
    .flatMap(({ id }) => foundIn(seen, id, witnesses) ?? [])
    .toSorted((a, b) => b.seenBy.length - a.seenBy.length)[0];

/** A node on which the path is most likely mounted. If such a node has an identity that no other sees, two others may still agree. */
function creatorOf(all: readonly Seen[]): string | undefined {
  const seen = all.filter((one) => !hasFailed(one));
  const depth = Math.max(...seen.map(({ mountDepth }) => mountDepth));
  const likely = seen.filter(({ mountDepth }) => mountDepth === depth);
  const blank = likely.filter(({ id }) => id === undefined);
  return blank.length === likely.length || blank.length >= 2 ? blank[0]?.node : undefined;
}
