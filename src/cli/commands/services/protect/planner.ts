// Surveys the node that has the data of a Compose project, and plans its protection. It changes nothing.

import type { DataReport, HostPath } from '../../../../importing/compose/translate/storage.ts';
import type { ForeignMount } from '../../../../importing/other-users.ts';
import {
  type Candidate,
  candidatesOf,
  mayBeCopied,
  planProtection,
  type ProtectionPlan,
  readReach,
  surveyBodyOf,
  withRoots,
} from '../../../../importing/protection.ts';
import { OrionError } from '../../../../lib/errors.ts';
import { isWithin } from '../../../../lib/posix-path.ts';
import type { Finding, Survey } from '../../../../model/volumes/conversion-schema.ts';
import { localDisk } from '../../../../project/other-tools/compose/local-disk.ts';
import type { Home, Planning } from './home.ts';
import { emptySurvey, surveyOn } from './survey.ts';

/** `settings`: of the volumes as they would be if all paths were converted. */
export async function planOn(
  home: Home,
  settings: Pick<DataReport, 'diskOf' | 'hasCopies'>,
  planning: Planning,
): Promise<ProtectionPlan> {
  const { node, leftovers, anonymous } = home;
  const { client, lines, draft, facts, localNodes, localNode, isMove } = planning;
  if (home.isForbidden) assertNothingToRead(planning);
  const project = { ...draft, data: { ...draft.data, hasCopies: settings.hasCopies } };
  const own = [...candidatesOf(project, facts), ...anonymous.candidates].map((one): Candidate => {
    const path = one.path && {
      ...one.path,
      obstacle: one.path.obstacle ?? obstacleTo(one.path, home, planning),
    };
    return Object.assign({ disk: settings.diskOf(one.volume) }, one, path && { path });
  });
  const holdsProjects = (path: string): boolean =>
    path !== draft.directory && isWithin(draft.directory, [path]);
  const reach =
    node === undefined || home.isForbidden || !planning.mayShare
      ? undefined
      : await readReach({ isAsked: planning.isAsked, holdsProjects }, own, { facts, node }, (body) =>
          client.survey(node, body),
        );
  const candidates = withRoots(own, { project, facts, node, reach });
  const survey =
    node === undefined || home.isForbidden || candidates.length === 0
      ? emptySurvey
      : await surveyOn(client, node, surveyBodyOf(candidates, { facts, node }), lines);
  const isElsewhere = localNodes.kind !== 'all' && (node === undefined || node !== localNode);
  const hasFilesElsewhere = (path: string): boolean =>
    isElsewhere &&
    (localNode !== undefined || isWithin(path, [project.directory])) &&
    localDisk().contentAt(path) === 'files';
  const plan = planProtection(candidates, {
    project,
    facts,
    node,
    survey: withStopped(survey, planning.stopped ?? []),
    leftovers,
    neighbours: planning.neighbours,
    reach,
    isMove,
    hasFilesElsewhere,
  });
  return { ...plan, rows: [...plan.rows, ...anonymous.rows] };
}

function withStopped(survey: Survey, stopped: readonly string[]): Survey {
  const stop = (one: ForeignMount): ForeignMount =>
    stopped.includes(one.container) ? { ...one, isRunning: false } : one;
  const withMounts = (one: Finding): Finding =>
    one.foreignMounts === undefined ? one : { ...one, foreignMounts: one.foreignMounts.map(stop) };
  return { ...survey, findings: survey.findings.map(withMounts) };
}

/** Why a path that could become a volume stays. */
function obstacleTo(path: HostPath, { isForbidden }: Home, { draft }: Planning): string | undefined {
  if (!draft.data.isProtected) return 'the app is not protected';
  const isEmpty = path.isInProject && !path.isMounted && localDisk().contentAt(path.path) !== 'files';
  return isForbidden && !isEmpty ? 'only the role admin may copy it' : undefined;
}

/** A user who asks for protection must not get less. Throws FORBIDDEN. */
function assertNothingToRead({ draft, facts, isAsked }: Planning): void {
  if (!isAsked && (draft.data.isNew || !draft.data.reviewsAll)) return;
  const needed = candidatesOf(draft, facts).find((one) => mayBeCopied(one) && one.source.kind !== 'docker');
  if (needed !== undefined)
    throw new OrionError(
      'FORBIDDEN',
      `--protect reads ${needed.title} on a node. This needs the role admin.`,
    );
}
