// Plans the projects of a machine together: which ones orion takes, whether they then survive, and why it leaves the others. Pure.
//
// A1. A project that is left keeps working: nothing that it reaches or mounts is taken away, unless the plan names it as a tool.
// A2. No two apps get one volume, so each can move alone. A path that two projects use stays on the machine.
// A3. An app survives only if its clients can still reach it afterwards.
//
// Besides proxies and tools, these projects stay under Compose:
// - Watchtower, a project that needs an edit, and one of which no container runs.
// - One with a container that is unhealthy, paused or keeps crashing. On Podman before 5.1, also one with a restart policy.
// - Projects that share a volume of the engine or a container's network, and one whose own network is used by a project that
//   stays.

import type { Neighbours } from '../../../importing/other-users.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import type { Survives } from '../../../protocol/api/apps.ts';
import { withAccess } from './access/verdict.ts';
import { changesOf } from './changes.ts';
import { dataOf, overlaps } from './data.ts';
import { isInCluster, itemsOf, joins, sharedNetworksOf, staysOn, type Subject } from './relations.ts';
import { assumedSite, Forecast, type Outlook, type Site } from './survival.ts';
import { Tools } from './tools.ts';

export interface Item {
  readonly project: string;
  readonly action: 'adopt' | 'leave';
  readonly source: 'file' | 'containers';
  /** Whether it would survive the loss of this machine. */
  readonly survives: Survives;
  /** What is copied. Absent if it cannot be measured. */
  readonly bytes?: number | undefined;
  readonly downtimeSeconds?: number | undefined;
  readonly reasons: readonly string[];
}

export interface Step {
  readonly subject: Subject;
  readonly item: Item;
  readonly neighbours: Neighbours;
}

export interface Plan {
  readonly steps: readonly Step[];
  /** About the tools that will see only outdated data, and the projects that stay stopped. */
  readonly warnings: readonly string[];
}

export interface Machine {
  /** Whether the cluster has a quorum and a node without this machine. */
  readonly isReplaceable: boolean;
  readonly measure: (paths: readonly string[]) => number | undefined;
  /** Default: machines without a limit of space, and without shares. */
  readonly site?: Site;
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
  const forecast = new Forecast(machine.site ?? boundlessSite, machine.measure);
  const left = leftOf(all, tools, forecast, machine.refusals);
  const warningOf = (one: Subject): readonly string[] =>
    [tools.warningOf(one, (app) => !left.has(app) || isInCluster(app)) ?? []].flat();
  const steps = all.map((subject): Step => {
    const { name: project, project: host } = subject;
    const neighbours = tools.neighboursOf(subject);
    const reasons = left.get(subject);
    const item: Item =
      reasons === undefined
        ? adoption(subject, forecast.outlookOf(subject, neighbours), machine)
        : {
            project,
            action: 'leave',
            source: host.source,
            survives: 'no',
            reasons,
          };
    return { subject, item: { ...item, reasons: [...item.reasons, ...warningOf(subject)] }, neighbours };
  });
  const halted = [...left.keys()]
    .filter(({ isBegun }) => isBegun)
    .map(({ name }) => `${name} may not be running: its conversion has begun, and does not continue now`);
  const hasRouter = machine.site?.others.some(({ keepsWebPorts }) => keepsWebPorts !== true) ?? true;
  return { steps: withAccess(steps, hasRouter), warnings: [...all.flatMap(warningOf), ...halted] };
}

/** With the reasons. A project that is left can hold back another, so this repeats until nothing changes. */
function leftOf(
  all: readonly Subject[],
  tools: Tools,
  forecast: Forecast,
  ofCluster: Machine['refusals'],
): ReadonlyMap<Subject, readonly string[]> {
  const left = new Map<Subject, readonly string[]>();
  const reasonsOf = (subject: Subject): readonly string[] => {
    if (subject.access?.stays.length) return subject.access.stays;
    if (subject.obstacles.length > 0 || subject.isBegun) return subject.obstacles;
    if (tools.isTool(subject)) return ['it mounts the data of other projects, and would tie them together'];
    const refusals = forecast.refusalsOf(subject, tools.neighboursOf(subject));
    if (refusals.length > 0) return refusals;
    const refused = ofCluster?.get(subject) ?? [];
    if (refused.length > 0) return refused;
    const before = new Set(all.slice(0, all.indexOf(subject)));
    return all.flatMap((other) => {
      if (other === subject) return [];
      const claim = before.has(other) && !left.has(other) ? claimOf(subject, other) : undefined;
      return dataBondOf(subject, other, tools) ?? bondOf(subject, other, left.has(other)) ?? claim ?? [];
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

/** A1. The data that the two would no longer share. A volume of the engine cannot stay, and neither can files that travel with an app. */
function dataBondOf(subject: Subject, other: Subject, tools: Tools): string | undefined {
  const claims = tools.claims(other, subject);
  const shared = dataOf(subject).find(
    ({ volume }) => volume !== undefined && claims.some((one) => one.volume === volume),
  );
  if (shared !== undefined) return `${other.name} also mounts its volume ${shared.volume}`;
  const { directory = '/' } = subject.draft ?? {};
  const written = claims.filter(({ path, isReadOnly }) => !isReadOnly && !isWithin(directory, [path]));
  const sent = itemsOf(subject, 'mounts').find(
    ({ files }) => files !== undefined && written.some(({ path }) => overlaps(path, files)),
  );
  return (
    sent && `it would get a copy of ${sent.files}, to which ${other.name} writes: list that in x-orion.local`
  );
}

/** A1. What `other` would lose. */
function bondOf(subject: Subject, other: Subject, isLeft: boolean): string | undefined {
  if (joins(other, subject)) return `${other.name} shares a namespace with one of its containers`;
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

function adoption(subject: Subject, outlook: Outlook, machine: Machine): Item {
  const { name, project, draft, isBegun } = subject;
  const ties = [
    ...(machine.isReplaceable ? [] : ['automatic failover begins with three machines, or two and a witness']),
    ...outlook.ties, // A2
  ];
  const { bytes } = outlook;
  const isManual = [draft?.imageVolumes, ...(draft?.lists?.['volumes'] ?? [])].some(
    (one) => one !== undefined && 'failover' in one && one.failover === 'manual',
  );
  return {
    project: name,
    action: 'adopt',
    source: project.source,
    survives: ties.length > 0 ? 'no' : isManual ? 'manual' : 'yes',
    bytes,
    downtimeSeconds:
      bytes === undefined ? undefined : restartSeconds + Math.round(bytes / copiedBytesPerSecond),
    reasons: [
      ...(isBegun ? ['an earlier command has begun it'] : []),
      ...ties,
      ...project.differences.map((one) => `taken from its containers: ${one}`),
      ...changesOf(subject),
    ],
  };
}
