// The facts that both UIs show about one app. They only lay it out, and each uses every export (test/tui/parity.test.ts).

import { type AppMember, membersOf, serviceNameOfMember } from '../../model/apps.ts';
import type { Event, Volume } from '../../model/objects.ts';
import { listHigherVersions } from '../../model/services/higher-versions.ts';
import { isLive } from '../../model/services/replica.ts';
import type { UpdateResult } from '../../model/services/update-schema.ts';
import { listUpdates } from '../../model/services/updates.ts';
import { currentMirrorOf } from '../../model/volumes/mirrors.ts';
import { isCache } from '../../model/volumes/policy.ts';
import { leftOutDataOf, restorableBackupOf } from '../../model/volumes/unsaved-data.ts';
import type { Obstacle } from '../../protocol/api/apps.ts';
import { type ShownHold, shownHoldIn } from '../explain/hold-text.ts';
import { namesText } from '../explain/loss.ts';
import { ofCause } from '../explain/problems.ts';
import type { ShownProblem } from '../explain/status-problem.ts';
import { activityText } from '../explain/volume-text.ts';
import { type Span, span } from '../model/cells.ts';
import { jobSpan } from '../model/job-state.ts';
import type { Ref } from '../model/refs.ts';
import { valueOf } from '../model/response.ts';
import { stateIn } from '../model/service-state.ts';
import { stateSpan } from '../model/states.ts';
import { objectOf } from '../model/world.ts';
import { ageOf } from '../text.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { listFailedChecks } from './failed-checks.ts';
import { partOf } from './parts.ts';
import { rehearsalHead, rehearsalTones } from './rehearsal.ts';
import { type AppSubject, isUncopied } from './subject.ts';
import { survivalLine } from './survival-line.ts';
import { survivalTone, survivalVerdict } from './survival.ts';
import { changeText, type ReleaseNotes, releaseNotesOf } from './update.ts';

/** Those of `all` that concern the app. A cause keeps only its effects on the app. */
export function problemsOfApp(
  { app, world }: AppSubject,
  all: readonly ShownProblem[],
): readonly ShownProblem[] {
  const isOwn = partOf(app);
  const isAbout = ({ ref }: { readonly ref: Ref }): boolean => {
    const object = objectOf(world, ref);
    return object !== undefined && isOwn(object);
  };
  return all.flatMap((problem) => {
    const { cause, apps } = problem;
    if (cause === undefined) return apps.includes(app.name) ? problem : [];
    const effects = cause.effects.filter(isAbout);
    return isAbout(cause) || effects.length > 0 ? ofCause({ ...cause, effects }, world) : [];
  });
}

/** Selects its events, without the routine ones of replicas. */
export function eventFilterOf({ app }: AppSubject): (event: Event) => boolean {
  const isOwn = partOf(app);
  return (event) =>
    isOwn(event) && (event.spec.type === 'Warning' || event.spec.regarding.kind !== 'Assignment');
}

/** Its services, then its jobs. */
export const memberFactsOf = ({
  app,
  world,
}: AppSubject): readonly {
  readonly member: AppMember;
  readonly name: string;
  readonly state: Span;
  readonly details: readonly string[];
}[] =>
  membersOf(app).map((member) => {
    const { kind, metadata, spec, status } = member;
    const live = world.assignmentsOfService(metadata.name).filter(isLive);
    const where = live.length === 0 ? '' : ` on ${namesText(live.map((one) => one.spec.node).sort())}`;
    const details =
      kind === 'Job'
        ? ['Job', ...(spec.schedule ?? [])]
        : [`${status.ready} of ${status.desired} ready${where}`];
    return {
      member,
      name: metadata.name,
      state: kind === 'Job' ? jobSpan(member) : stateSpan(stateIn(world, member).word),
      details: details.concat(spec.image?.split('@')[0] ?? []),
    };
  });

/** The sum of its replicas, in cores and bytes. Undefined while none is measured. */
export function usageOf({ app, world }: AppSubject): Readonly<Record<'cpu' | 'memory', number>> | undefined {
  const names = new Set(membersOf(app).map(serviceNameOfMember));
  const replicas = (valueOf(world.usage.now)?.replicas ?? []).filter(
    ({ service, memory }) => names.has(service) && memory !== undefined,
  );
  const sum = (key: 'cpu' | 'memory'): number => replicas.reduce((all, one) => all + (one[key] ?? 0), 0);
  return replicas.length === 0 ? undefined : { cpu: sum('cpu'), memory: sum('memory') };
}

interface Age extends Span {
  /** Infinite if there is no copy or backup, negative if the app needs none. */
  readonly ms: number;
}

/** The ages of its copies and of its backups. The worst volume decides, and data outside of volumes has neither. */
export function dataAgesOf({ app, volumes, view, world, nowMs }: AppSubject): Record<'copy' | 'backup', Age> {
  const kept = volumes.filter((one) => !isCache(one) && one.status.node !== undefined);
  const hasUncopiedData = view?.status.obstacles.some(isUncopied) === true;
  const oldest = (timeOf: (volume: Volume) => string | undefined, hasOtherData: boolean): Age => {
    if (kept.length === 0 && !hasOtherData) return { ...span('-', 'dim'), ms: -1 };
    const times = kept.flatMap((one) => timeOf(one) ?? []).sort();
    const [time] = times;
    if (time === undefined) return { ...span('none', 'warn'), ms: Infinity };
    if (hasOtherData || times.length < kept.length) return { ...span('partly', 'warn'), ms: Infinity };
    return { ...span(ageOf(time, nowMs)), ms: nowMs - Date.parse(time) };
  };
  // A copy on a machine that is down protects nothing now.
  const newestCopy = ({ status }: Volume): string | undefined =>
    (status.copies ?? [])
      .flatMap(({ node, time }) => (world.nodes.get(node)?.status.state === 'down' ? [] : time))
      .sort()
      .at(-1);
  const isMirrored = kept.length > 0 && !hasUncopiedData && kept.every((one) => currentMirrorOf(one));
  const isUnknown = kept.some(({ status }) => status.copies === undefined);
  const copy = isUnknown ? { ...span('?', 'dim'), ms: -1 } : oldest(newestCopy, hasUncopiedData);
  return {
    copy: isMirrored ? { ...span('mirror', 'good'), ms: 0 } : copy,
    backup: oldest(
      (one) => restorableBackupOf(one, world.objects.BackupTarget.values())?.time,
      leftOutDataOf(membersOf(app)).length > 0,
    ),
  };
}

interface SurvivalFacts {
  readonly verdict: Span;
  /** In one word. */
  readonly survives: Span;
  readonly nodes: readonly string[];
  /** How it continues, if nothing prevents that. */
  readonly outlook: string | undefined;
  /** `isProtectable`: the action `protect` may remove it. */
  readonly obstacles: readonly {
    readonly message: string;
    readonly hint: string | undefined;
    readonly isProtectable: boolean;
  }[];
  readonly rehearsal: (Span & { readonly at: string }) | undefined;
  /** The progress of a conversion of its directories. */
  readonly protecting: string | undefined;
}

/** Undefined until the leader has responded. */
export function survivalOf({ app, view, world }: AppSubject): SurvivalFacts | undefined {
  if (view === undefined) return undefined;
  const { obstacles, rehearsal } = view.status;
  const names = volumeNamesIn(world);
  const filled = [...world.objects.Volume.values()].find(
    ({ status }) => status.operation?.conversion?.app === app.name,
  );
  return {
    verdict: survivalVerdict(view, world),
    survives: span(view.status.survives, survivalTone(view.status)),
    nodes: view.status.nodes,
    outlook: obstacles.length === 0 ? `It${survivalLine(view).slice(app.name.length)}` : undefined,
    obstacles: withFewDirectories(obstacles).map((one) => ({
      message: names.inText(one.message),
      hint: one.hint && names.inText(one.hint),
      isProtectable: isUncopied(one) || one.kind === 'manual-failover',
    })),
    rehearsal: rehearsal && {
      ...span(rehearsalHead(rehearsal), rehearsalTones[rehearsal.result]),
      at: rehearsal.at,
    },
    protecting: filled && activityText(filled),
  };
}

const directoriesMax = 3;

/** A media stack has many directories, which would hide its other obstacles. */
function withFewDirectories(obstacles: readonly Obstacle[]): readonly Obstacle[] {
  const [last, ...hidden] = obstacles.filter(({ kind }) => kind === 'directory').slice(directoriesMax - 1);
  if (last === undefined || hidden.length === 0) return obstacles;
  const summary = { ...last, message: `${hidden.length + 1} more directories are not copied` };
  return obstacles.flatMap((one) => (one === last ? summary : hidden.includes(one) ? [] : one));
}

const holdLabels: Readonly<Record<ShownHold['kind'], string>> = {
  update: 'Updating',
  undo: 'Going back',
  move: 'Moving',
  restore: 'Restoring',
  import: 'Importing',
};

/** The update, move or restore that is in progress. */
export function holdOf({ app, world }: AppSubject): Readonly<Record<'label' | 'text', string>> | undefined {
  const hold = shownHoldIn(world, app);
  const waits = hold?.waitsFor === undefined ? '' : ` It waits for ${hold.waitsFor}.`;
  return hold && { label: holdLabels[hold.kind], text: `${hold.activity}.${waits}` };
}

/** How long a result is shown. Its event stays. */
const shownMs = { good: 3_600_000, warn: 86_400_000, bad: 7 * 86_400_000 };

const outcomes = {
  updated: ['good', 'The app was updated'],
  undone: ['good', 'The app is back at its earlier version and data'],
  rejected: ['warn', 'The app keeps its version'],
  unchanged: ['warn', 'The change could not be made'],
  reverted: ['warn', 'The new version failed, so the app went back with its data'],
  failed: ['bad', 'The update has failed'],
} as const satisfies Record<UpdateResult['outcome'], readonly [keyof typeof shownMs, string]>;

interface UpdateFacts {
  /** Of the last update or undo, while it is recent. */
  readonly result:
    | (Pick<UpdateResult, 'id' | 'time'> & {
        readonly headline: Span;
        readonly text: string;
        readonly output: readonly string[];
      })
    | undefined;
  readonly failedChecks: readonly string[];
  /** `isHigher`: a version that is only reported. */
  readonly available:
    | {
        readonly isHigher: boolean;
        readonly headline: string;
        readonly text: string;
        readonly releaseNotes: readonly ReleaseNotes[];
      }
    | undefined;
}

export function updateFactsOf({ app: { services }, nowMs }: AppSubject): UpdateFacts {
  const result = services.map(({ status }) => status.update?.result).find(Boolean);
  const updates = listUpdates(
    services.filter(({ status: { update } }) => update?.rejected !== update?.available?.image),
  );
  const isHigher = updates.length === 0;
  const found = isHigher ? listHigherVersions(services) : updates;
  const available = {
    isHigher,
    headline: isHigher ? 'There is a higher version.' : 'An update is available.',
    text: found.map((one) => `${one.service}: ${changeText(one)}`).join(', '),
    releaseNotes: releaseNotesOf(found),
  };
  return {
    result: result && recentResult(result, nowMs),
    failedChecks: listFailedChecks(services),
    available: found.length === 0 ? undefined : available,
  };
}

function recentResult({ id, outcome, message, time }: UpdateResult, nowMs: number): UpdateFacts['result'] {
  const [tone, headline] = outcomes[outcome];
  const [text = '', ...output] = message.split('\n');
  if (nowMs - Date.parse(time) > shownMs[tone]) return undefined;
  return { id, time, headline: span(headline, tone), text, output };
}
