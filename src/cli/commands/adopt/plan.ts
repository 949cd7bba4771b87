// Plans the projects of a machine together: which ones orion takes, whether they then survive, and why it leaves the others. Pure.
//
// A1. A project that is left keeps working: nothing that it reaches or mounts is taken away, unless the plan names it as a tool.
// A2. Apps that share data or a namespace move together (groups.ts), so each survives only if all of them can move.
// A3. An app survives only if its clients can still reach it afterwards.
//
// Besides proxies and tools, these projects stay under Compose:
// - A Watchtower or autoheal that one of these needs (replacement.ts), a project that needs an edit, and one of which no container runs.
// - One with a container that is unhealthy, paused or keeps crashing. On Podman before 5.1, also one with a restart policy.
// - One that shares a volume of the engine, a container's namespace or its own network with a project that stays.

import type { Neighbours } from '../../../importing/other-users.ts';
import { present } from '../../../lib/assert.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import type { Survives } from '../../../protocol/api/apps.ts';
import { withAccess } from './access/verdict.ts';
import { changesOf } from './changes.ts';
import { dataOf, isVariant, overlaps } from './data.ts';
import { boundSetsOf, containerNamesOf, Groups, joins, startOrderOf } from './groups.ts';
import { type Surroundings, withNeeds } from './needs.ts';
import { isInCluster, itemsOf, matchedBy, sharedNetworksOf, staysOn, type Subject } from './relations.ts';
import { dependentsOf, type Post } from './replacement.ts';
import { assumedSite, Forecast, type Outlook, type Site } from './survival.ts';
import { Tools } from './tools.ts';

export interface Item {
  readonly project: string;
  readonly action: 'adopt' | 'leave';
  readonly source: 'file' | 'containers';
  /** Whether it would survive the loss of this machine. */
  readonly survives: Survives;
  /** Only while the cluster is too small to replace this machine: what `survives` becomes once it has grown. */
  readonly outlook?: Survives;
  /** What is copied. Absent if it cannot be measured. */
  readonly bytes?: number | undefined;
  readonly downtimeSeconds?: number | undefined;
  /** It becomes no app: orion's updates and checks replace it. */
  readonly isReplaced?: true;
  /** If it stays, or would not survive in a cluster of any size, the first one says why. */
  readonly reasons: readonly string[];
}

export interface Step {
  readonly subject: Subject;
  readonly item: Item;
  readonly neighbours: Neighbours;
  /** The projects that are adopted in one go, in the order of their starts. It is one of them. */
  readonly bound: readonly Subject[];
}

export interface Plan {
  readonly steps: readonly Step[];
  /** The projects that stay under Compose. */
  readonly staying: Neighbours;
  /** About the tools that will see only outdated data, and the projects that stay stopped. */
  readonly warnings: readonly string[];
}

export interface Machine {
  /** Whether the cluster has a quorum and a node without this machine. */
  readonly isReplaceable: boolean;
  readonly measure: (paths: readonly string[]) => number | undefined;
  /** Default: machines without a limit of space, and without shares. */
  readonly site?: Site;
  readonly surroundings?: Surroundings;
  /** The projects of caretakers, such as Watchtower. */
  readonly posts?: readonly Post[];
  /** Why the cluster would refuse a project (rehearsal.ts). */
  readonly refusals?: ReadonlyMap<Subject, readonly string[]>;
}

const boundlessSite = assumedSite({ spareBytes: Infinity, isOnNetwork: () => false });

/** For the estimate of the downtime: a stop and a start, and a copy within one slow disk. */
const restartSeconds = 15;
const copiedBytesPerSecond = 50 * 2 ** 20;

/** `all`: also those that the user has not chosen, with that as their obstacle. */
export function planAdoption(all: readonly Subject[], machine: Machine): Plan {
  const tools = new Tools(all);
  const { site = boundlessSite } = machine;
  const forecast = new Forecast(site, machine.measure);
  const candidates = all.filter((one) => one.obstacles.length === 0 && !tools.isTool(one));
  const atBest = new Groups(all, candidates, tools, site);
  const left = leftOf(all, tools, (one) => forecast.refusalsOf(one, atBest), machine);
  const isAdopted = (one: Subject): boolean => !left.has(one) && postOf(one, machine.posts) === undefined;
  const adopted = all.filter(isAdopted);
  const taken = all.filter((one) => isAdopted(one) || isApp(one));
  const groups = new Groups(all, taken, tools, site);
  const outlooks = new Map(adopted.map((one) => [one, forecast.outlookOf(one, groups)]));
  const boundSets = boundSetsOf(adopted);
  const warningOf = (one: Subject): readonly string[] =>
    [tools.warningOf(one, (app) => !left.has(app) || isInCluster(app)) ?? []].flat();
  const steps = all.map((subject): Step => {
    const { name: project, project: host } = subject;
    const bound = boundSets.find((one) => one.includes(subject)) ?? [subject];
    const neighbours = {
      ...tools.neighboursOf(subject),
      deferred: groups.fatesOf(subject).flatMap(({ use, isDeferred }) => (isDeferred ? use.source : [])),
      bound: bound.flatMap((one) => (one === subject ? [] : one.project.containers.map(({ name }) => name))),
    };
    const reasons = left.get(subject);
    const item: Item =
      reasons === undefined
        ? postOf(subject, machine.posts) === undefined
          ? adoption(subject, groups.groupOf(subject), outlooks)
          : replacement(subject)
        : {
            project,
            action: 'leave',
            source: host.source,
            survives: 'no',
            reasons,
          };
    return {
      subject,
      item: { ...item, reasons: [...item.reasons, ...warningOf(subject)] },
      neighbours,
      bound,
    };
  });
  const halted = [...left.keys()]
    .filter(({ isBegun }) => isBegun)
    .map(({ name }) => `${name} may not be running: its conversion has begun, and does not continue now`);
  const hasRouter = machine.site?.others.some(({ keepsWebPorts }) => keepsWebPorts !== true) ?? true;
  const weighed = withAccess(withNeeds(steps, machine.surroundings), hasRouter);
  return {
    steps: machine.isReplaceable ? weighed : weighed.map(inSmallCluster),
    staying: tools.among(all.filter((one) => !taken.includes(one) && !isVariant(one, taken))),
    warnings: [...all.flatMap(warningOf), ...halted],
  };
}

export const becomesApp = ({ action, isReplaced }: Item): boolean =>
  action === 'adopt' && isReplaced !== true;

/** The verdict in a cluster that is large enough. A plan without a cluster gives the same one. */
export const verdictOf = ({ outlook, survives }: Item): Survives => outlook ?? survives;

function inSmallCluster(step: Step): Step {
  const { item } = step;
  if (!becomesApp(item)) return step;
  const reasons = [...item.reasons, 'automatic failover begins with three machines, or two and a witness'];
  return { ...step, item: { ...item, survives: 'no', outlook: item.survives, reasons } };
}

/** orion has it already, and its containers no longer run. */
const isApp = (subject: Subject): boolean =>
  isInCluster(subject) && !subject.project.containers.some(({ isRunning }) => isRunning);

/** With the reasons. A project that is left can hold back another, so this repeats until nothing changes. */
function leftOf(
  all: readonly Subject[],
  tools: Tools,
  refusalsOf: (subject: Subject) => readonly string[],
  { refusals: ofCluster, posts = [] }: Machine,
): ReadonlyMap<Subject, readonly string[]> {
  const left = new Map<Subject, readonly string[]>();
  const namesakesOf = matchedBy(all, ({ name, draft }) => [
    `app/${name}`,
    ...(draft?.services ?? []).map((one) => one.name),
  ]);
  const reasonsOf = (subject: Subject): readonly string[] => {
    const post = postOf(subject, posts);
    if (post?.isChosen === true) return reasonsToKeep(post, [...left.keys()]);
    if (subject.access?.stays.length) return subject.access.stays;
    if (subject.obstacles.length > 0 || subject.isBegun) return subject.obstacles;
    if (tools.isTool(subject)) return ['it mounts the data of other projects, and would tie them together'];
    const refusals = refusalsOf(subject);
    if (refusals.length > 0) return refusals;
    const refused = ofCluster?.get(subject) ?? [];
    if (refused.length > 0) return refused;
    const unjoined = unjoinedOf(subject, all, (one) => left.has(one));
    if (unjoined.length > 0) return unjoined;
    const earlier = namesakesOf(subject).filter((other) => all.indexOf(other) < all.indexOf(subject));
    return [...new Set([...left.keys(), ...earlier])].flatMap((other) => {
      const claim = left.has(other) ? undefined : claimOf(subject, other);
      const stays = left.has(other) && !isApp(other) && !isVariant(other, [subject]);
      return (
        (stays ? dataBondOf(subject, other, tools) : undefined) ??
        bondOf(subject, other, left.has(other)) ??
        claim ??
        []
      );
    });
  };
  for (let size = -1; size !== left.size;) {
    size = left.size;
    for (const subject of all.filter((one) => !left.has(one))) {
      const reasons = reasonsOf(subject);
      if (reasons.length > 0) left.set(subject, reasons);
    }
  }
  return left;
}

/** A1. What it would no longer share with `other`, which stays. A volume of the engine cannot stay, and neither can files that travel with an app. */
function dataBondOf(subject: Subject, other: Subject, tools: Tools): string | undefined {
  const claims = tools.claims(other, subject);
  const shared = dataOf(subject).find(
    ({ volume }) => volume !== undefined && claims.some((one) => one.volume === volume),
  );
  if (shared !== undefined)
    return `${other.name} stays under Compose, and also mounts its volume ${shared.volume}`;
  if (joins(other, subject))
    return `${other.name} stays under Compose, and shares a namespace with one of its containers`;
  const { directory = '/' } = subject.draft ?? {};
  const written = claims.filter(({ path, isReadOnly }) => !isReadOnly && !isWithin(directory, [path]));
  const sent = itemsOf(subject, 'mounts').find(
    ({ files }) => files !== undefined && written.some(({ path }) => overlaps(path, files)),
  );
  return (
    sent && `it would get a copy of ${sent.files}, to which ${other.name} writes: list that in x-orion.local`
  );
}

/** A container never runs outside the namespace that it asks for, so that must be one of an app. */
function unjoinedOf(
  subject: Subject,
  all: readonly Subject[],
  isLeft: (one: Subject) => boolean,
): readonly string[] {
  const absent = [...(subject.draft?.data.joined ?? [])].flatMap(([name, service]) =>
    service === undefined ? name : [],
  );
  if (absent.length === 0) return [];
  const taken = all.filter((one) => !isLeft(one));
  const lacking = absent.filter((name) => taken.every((one) => !containerNamesOf(one).includes(name)));
  if (lacking.length > 0)
    return lacking.map(
      (name) => `it shares a namespace with the container ${name}, which orion does not take`,
    );
  return startOrderOf(taken).includes(subject)
    ? []
    : ['it waits for projects that join the namespaces of each other'];
}

/** A1. What `other` would lose. */
function bondOf(subject: Subject, other: Subject, isLeft: boolean): string | undefined {
  if (!isLeft || !other.project.containers.some(({ isRunning }) => isRunning)) return undefined;
  const network = sharedNetworksOf(subject, other).find((name) => !staysOn(subject, name));
  return (
    network && `${other.name} stays under Compose, and would no longer reach it on the network ${network}`
  );
}

/** The name that `other` has first. */
function claimOf(subject: Subject, other: Subject): string | undefined {
  if (other.name === subject.name) return `${other.project.paths[0]} has the same name: give it a \`name\``;
  const taken = subject.draft?.services.find(({ name }) =>
    other.draft?.services.some((one) => one.name === name),
  );
  return taken && `${other.name} also has a service that becomes ${taken.name}: rename one of them`;
}

const namedMax = 3;

const namesOf = (some: readonly Subject[]): string =>
  some.length > namedMax + 1
    ? `${namesOf(some.slice(0, namedMax))} and ${some.length - namedMax} more`
    : some.map(({ name }) => name).join(', ');

const postOf = ({ project }: Subject, posts: readonly Post[] = []): Post | undefined =>
  posts.find((one) => one.project === project);

/** Caretakers ignore stopped containers, and those of orion. */
const isTended = (one: Subject): boolean =>
  one.project.containers.length === 0
    ? !isInCluster(one)
    : one.project.containers.some(({ isRunning }) => isRunning);

function reasonsToKeep(post: Post, left: readonly Subject[]): readonly string[] {
  const names = dependentsOf(post, (app) => left.some((one) => one.name === app && isTended(one)));
  return names.length === 0 ? [] : [`it still looks after ${names.join(', ')} under Compose`];
}

const replacement = ({ name, project }: Subject): Item => ({
  project: name,
  action: 'adopt',
  source: project.source,
  survives: 'yes',
  bytes: 0,
  downtimeSeconds: 0,
  isReplaced: true,
  reasons: ["orion's updates and checks replace it"],
});

function adoption(
  subject: Subject,
  group: readonly Subject[],
  outlooks: ReadonlyMap<Subject, Outlook>,
): Item {
  const { name, project, isBegun } = subject;
  const outlook = present(outlooks.get(subject), 'an adopted project has an outlook');
  const others = group.filter((one) => one !== subject);
  const tied = outlook.ties.length > 0 ? [] : others.filter((one) => outlooks.get(one)?.ties.length);
  const ties = [
    ...outlook.ties,
    ...(tied.length > 0 ? [`it moves only with ${namesOf(tied)}, which cannot leave this machine`] : []), // A2
  ];
  const { bytes, stoppedBytes } = outlook;
  const isManual = group
    .flatMap(({ draft }) => [draft?.imageVolumes, ...(draft?.lists?.['volumes'] ?? [])])
    .some((one) => one !== undefined && 'failover' in one && one.failover === 'manual');
  return {
    project: name,
    action: 'adopt',
    source: project.source,
    survives: ties.length > 0 ? 'no' : isManual ? 'manual' : 'yes',
    bytes,
    downtimeSeconds:
      bytes === undefined ? undefined : restartSeconds + Math.round(stoppedBytes / copiedBytesPerSecond),
    reasons: [
      ...ties,
      ...(isManual ? ['its data has the setting `failover: manual`'] : []),
      ...(isBegun ? ['an earlier command has begun it'] : []),
      ...(others.length > 0 && tied.length === 0 ? [`it moves together with ${namesOf(others)}`] : []),
      ...project.differences.map((one) => `taken from its containers: ${one}`),
      ...changesOf(subject),
    ],
  };
}
