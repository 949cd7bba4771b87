// Surveys the node that has the data of a Compose project, and plans its protection. It changes nothing.

import type { OrionClient } from '../../../../client/index.ts';
import { type AnonymousVolumes, anonymousVolumesOf } from '../../../../importing/anonymous-volumes.ts';
import type { ComposeDraft } from '../../../../importing/compose/compose.ts';
import type { Cluster } from '../../../../importing/compose/translate/app.ts';
import type { DataReport } from '../../../../importing/compose/translate/storage.ts';
import type { Neighbours } from '../../../../importing/other-users.ts';
import {
  type Candidate,
  candidatesOf,
  mayBeCopied,
  planProtection,
  type ProtectionPlan,
  surveyBodyOf,
} from '../../../../importing/protection.ts';
import { isOrionError, OrionError } from '../../../../lib/errors.ts';
import { basename } from '../../../../lib/posix-path.ts';
import type { DataFacts } from '../../../../model/data-facts.ts';
import type { Node } from '../../../../model/objects.ts';
import { isWithin } from '../../../../model/security/privileges.ts';
import type { Leftovers, Survey } from '../../../../model/volumes/conversion-schema.ts';
import { localDisk } from '../../../../project/other-tools/compose/local-disk.ts';
import type { LiveLines } from '../../../output/live-lines.ts';
import { emptySurvey, nodeWithData, surveyIfPossible, surveyOn } from './survey.ts';

export interface Planning {
  readonly client: OrionClient;
  readonly lines: LiveLines;
  readonly draft: ComposeDraft;
  readonly facts: DataFacts;
  readonly nodes: readonly Node[];
  readonly localNodes: Cluster['localNodes'];
  readonly localNode: string | undefined;
  readonly isMove: boolean;
  readonly neighbours?: Neighbours | undefined;
}

/** Where the data is. */
export interface Home {
  /** Undefined if no node has anything of the app. */
  readonly node: string | undefined;
  readonly leftovers: Leftovers | undefined;
  readonly anonymous: AnonymousVolumes;
}

/** `known`: the node of the app, or else that of this machine. */
export async function findHome(planning: Planning, known: string | undefined): Promise<Home> {
  const { client, draft, facts, nodes } = planning;
  const candidates = candidatesOf(draft, facts);
  const withData =
    known ?? (await asAdmin(planning, candidates, () => nodeWithData(client, nodes, candidates)));
  const asked =
    withData === undefined
      ? nodes.filter(({ status }) => status.state === 'ready').map(({ metadata }) => metadata.name)
      : [withData];
  const all = await Promise.all(
    asked.map(async (node) => ({ node, leftovers: await leftoversOn(node, planning) })),
  );
  const used = all.filter(({ leftovers }) => leftovers?.services.some(({ volumes }) => volumes.length > 0));
  if (used.length > 1)
    throw new OrionError(
      'CONFLICT',
      `${used.map(({ node }) => node).join(' and ')} each have its containers: start it on the node that has the right data.`,
    );
  const { leftovers } = used[0] ?? all[0] ?? {};
  const services = draft.data.reviewsAll ? draft.data.composeServices : [];
  return {
    node: withData ?? used[0]?.node,
    leftovers,
    anonymous: anonymousVolumesOf(draft.name, services, { leftovers, facts }),
  };
}

async function leftoversOn(node: string, { client, draft }: Planning): Promise<Leftovers | undefined> {
  const { composeName: name, composeServices, reviewsAll } = draft.data;
  if (!reviewsAll) return undefined;
  const services = composeServices.map(({ title, images }) => ({ name: title, images: [...images] }));
  return (
    await surveyIfPossible(client, node, {
      originals: [],
      project: { name, directory: draft.directory, file: basename(draft.files[0] ?? ''), services },
    })
  )?.leftovers;
}

/** `settings`: of the volumes as they would be if all paths were converted. */
export async function planOn(
  { node, leftovers, anonymous }: Home,
  settings: Pick<DataReport, 'diskOf' | 'hasCopies'>,
  planning: Planning,
): Promise<ProtectionPlan> {
  const { client, lines, draft, facts, localNodes, localNode, isMove } = planning;
  const project = { ...draft, data: { ...draft.data, hasCopies: settings.hasCopies } };
  const candidates = [...candidatesOf(project, facts), ...anonymous.candidates].map((one) =>
    Object.assign({ disk: settings.diskOf(one.volume) }, one),
  );
  const ask = async (): Promise<Survey | undefined> =>
    node === undefined ? undefined : surveyOn(client, node, surveyBodyOf(candidates, { facts, node }), lines);
  const survey = (await asAdmin(planning, candidates, ask)) ?? emptySurvey;
  const isElsewhere = localNodes.kind !== 'all' && (node === undefined || node !== localNode);
  const hasFilesElsewhere = (path: string): boolean =>
    isElsewhere &&
    (localNode !== undefined || isWithin(path, [project.directory])) &&
    localDisk().contentAt(path) === 'files';
  const plan = planProtection(candidates, {
    project,
    facts,
    node,
    survey,
    leftovers,
    neighbours: planning.neighbours,
    isMove,
    hasFilesElsewhere,
  });
  return { ...plan, rows: [...plan.rows, ...anonymous.rows] };
}

/** Undefined without candidates, and if the user may not ask, but none of them has to be read. */
async function asAdmin<Result>(
  { localNode }: Planning,
  candidates: readonly Candidate[],
  ask: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return candidates.length === 0 ? undefined : await ask();
  } catch (error) {
    if (!isOrionError(error, 'FORBIDDEN')) throw error;
    // Compose has filled no volume for a project that is started from another machine.
    const needed = candidates.find(
      (one) => mayBeCopied(one) && (one.source.kind !== 'docker' || localNode !== undefined),
    );
    if (needed === undefined) return undefined;
    throw new OrionError(
      'FORBIDDEN',
      `--protect reads ${needed.title} on a node. This needs the role admin.`,
    );
  }
}
