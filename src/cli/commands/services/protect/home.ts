// Finds the node that has the data of a Compose project. It changes nothing.
//
// H1. An app that has a node stays there, and so does one that is adopted. For any other, all nodes that are up are searched.
// H2. This machine goes first if it has data. Otherwise only one node may have any.
// H3. Data that the chosen node lacks must not be on another one, since it would start empty.
// H4. The directories of an unprotected app are left to the scheduler, unless they are on this machine or next to its containers.

import type { OrionClient } from '../../../../client/index.ts';
import { type AnonymousVolumes, anonymousVolumesOf } from '../../../../importing/anonymous-volumes.ts';
import type { ComposeDraft } from '../../../../importing/compose/compose.ts';
import type { Cluster } from '../../../../importing/compose/translate/app.ts';
import type { Neighbours } from '../../../../importing/other-users.ts';
import { type Candidate, candidatesOf, hasContent, mayBeCopied } from '../../../../importing/protection.ts';
import { isOrionError, OrionError } from '../../../../lib/errors.ts';
import { basename } from '../../../../lib/posix-path.ts';
import type { DataFacts } from '../../../../model/data-facts.ts';
import type { Node } from '../../../../model/objects.ts';
import type { Finding, Leftovers } from '../../../../model/volumes/conversion-schema.ts';
import type { LiveLines } from '../../../output/live-lines.ts';
import { surveyOn } from './survey.ts';

export interface Planning {
  readonly client: OrionClient;
  readonly lines: LiveLines;
  readonly draft: ComposeDraft;
  readonly facts: DataFacts;
  readonly nodes: readonly Node[];
  readonly localNodes: Cluster['localNodes'];
  readonly localNode: string | undefined;
  /** `--protect` was given. */
  readonly isAsked: boolean;
  readonly isMove: boolean;
  /** A conversion may change the other apps that share a directory. */
  readonly mayShare: boolean;
  readonly neighbours?: Neighbours | undefined;
  /** The containers that will have stopped before the data is copied. */
  readonly stopped?: readonly string[] | undefined;
}

export interface Home {
  /** Undefined if no node has anything of the app, and this machine is none. */
  readonly node: string | undefined;
  /** That node has files of the app, or containers of Compose with volumes. */
  readonly hasData: boolean;
  /** The paths that are sockets or devices there, which are no data. */
  readonly specialPaths: readonly string[];
  /** The user lacks the role admin, so no node was searched. */
  readonly isForbidden: boolean;
  readonly leftovers: Leftovers | undefined;
  readonly anonymous: AnonymousVolumes;
}

interface Searched {
  readonly node: string;
  readonly findings: readonly Finding[];
  readonly leftovers: Leftovers | undefined;
  /** The candidates that have files there. */
  readonly filled: readonly Candidate[];
}

const hasData = ({ filled, leftovers }: Searched): boolean =>
  filled.length > 0 || leftovers?.services.some(({ volumes }) => volumes.length > 0) === true;

/** `own`: the node of the app. Throws CONFLICT. */
export async function findHome(planning: Planning, own: string | undefined): Promise<Home> {
  const { draft, facts, localNode } = planning;
  const candidates = candidatesOf(draft, facts);
  const services = draft.data.composeServices.filter(
    ({ name }) => draft.data.reviewsAll || facts.services.every((one) => one.name !== name),
  );
  const all = await search(planning, own, candidates, services).catch((error: unknown) => {
    if (isOrionError(error, 'FORBIDDEN')) return undefined;
    throw error;
  });
  const chosen = all && choose(all, candidates, own ?? localNode);
  const leftovers = (chosen ?? all?.[0])?.leftovers;
  return {
    node: chosen?.node ?? own ?? localNode,
    hasData: chosen !== undefined && hasData(chosen),
    specialPaths: candidates.flatMap(({ path }, at) =>
      chosen?.findings[at]?.kind === 'special' ? (path?.path ?? []) : [],
    ),
    isForbidden: all === undefined,
    leftovers,
    anonymous: anonymousVolumesOf(draft.name, services, { leftovers, facts }),
  };
}

/** Asks the nodes that may have data, without measuring it (H1). */
function search(
  { client, draft, nodes, localNode, neighbours }: Planning,
  own: string | undefined,
  candidates: readonly Candidate[],
  services: ComposeDraft['data']['composeServices'],
): Promise<readonly Searched[]> {
  const only = own ?? (neighbours === undefined ? undefined : localNode);
  const asked = nodes.filter(
    ({ metadata: { name }, status }) =>
      name === (only ?? name) && status.state === 'ready' && candidates.length + services.length > 0,
  );
  const originals = candidates.map(({ source }) => ({ source }));
  const project = {
    name: draft.data.composeName,
    directory: draft.directory,
    file: basename(draft.files[0] ?? ''),
    services: services.map(({ title, images }) => ({ name: title, images: [...images] })),
  };
  return Promise.all(
    asked.map(async ({ metadata: { name: node } }) => {
      const body = { originals, ...(services.length > 0 && { project }) };
      const { findings, leftovers } = await surveyOn(client, node, body);
      const pathsCount = draft.data.isProtected || node === localNode || leftovers?.project !== undefined; // H4
      const filled = candidates.filter(
        (one, at) => mayBeCopied(one) && hasContent(findings[at]) && (one.path === undefined || pathsCount),
      );
      return { node, findings, leftovers, filled };
    }),
  );
}

/** The node whose data the app gets (H2, H3). Throws CONFLICT. */
function choose(
  all: readonly Searched[],
  candidates: readonly Candidate[],
  preferred: string | undefined,
): Searched | undefined {
  const withData = all.filter(hasData);
  const [chosen, ...others] = withData.some(({ node }) => node === preferred)
    ? withData.filter(({ node }) => node === preferred)
    : withData;
  if (others.length > 0)
    throw new OrionError(
      'CONFLICT',
      `${withData.map(({ node }) => node).join(' and ')} each have data at its paths or in its volumes: start it on the node that has the right data.`,
    );
  // A share or a socket must not become a volume.
  if (chosen === undefined)
    return all.find(({ node, findings }) =>
      preferred === undefined
        ? findings.some(({ kind }) => kind === 'remote' || kind === 'special')
        : node === preferred,
    );
  for (const { node, filled } of withData) {
    const lacking = filled.find((one) => chosen.findings[candidates.indexOf(one)]?.kind === 'missing');
    if (lacking !== undefined)
      throw new OrionError(
        'CONFLICT',
        `${lacking.title} has data on ${node}, but the other data of the project is on ${chosen.node}: bring all of it to one of them, and start it there. For a separate app, give it another name or path. Nothing was changed.`,
      );
  }
  return chosen;
}
