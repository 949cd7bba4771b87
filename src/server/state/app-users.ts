// Derives from the services and jobs which user their processes have, and which services these may connect to.
//
// A1. An app is what one owner deploys, so each preview is one, too.
// A2. Apps whose processes share files also share the user of the oldest. With two users, neither could change what the other has written.
// A3. An id follows from the app's name, so it is the same on every node and after a restore. Of two apps with the same id, the newer one
//     takes another. Previews have the odd ids, so the name of a branch can never lead to an id of production.

import { groupBy } from '../../lib/group-by.ts';
import { hash128 } from '../../lib/hash.ts';
import { serviceNameOf } from '../../model/jobs/jobs.ts';
import { isClosed } from '../../model/network/segments.ts';
import { hostOfService } from '../../model/network/service-address.ts';
import type { Job, Service } from '../../model/objects.ts';
import { markOf, previewValuePrefixOf, repositoryOfMark } from '../../model/preview-mark.ts';
import { appIds } from '../../model/services/app-users.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { View } from './view.ts';

const appUsersLevel = 6;

type Program = Service | Job;

export type Identity = Pick<Assigned, 'user' | 'access'>;

const appOf = ({ metadata }: Program): string => metadata.owner ?? metadata.name;

const ageOf = ({ metadata }: Program): string => `${metadata.createdAt} ${metadata.name}`;

const isProcess = ({ spec }: Program): boolean => spec.runtime !== 'container';

type Identities = ReadonlyMap<string, Identity>;

const cache = new WeakMap<View, { readonly index: number; readonly identities: Identities }>();

/** By the name in its assignments. Containers have one only in a preview. */
export function identitiesIn(view: View): Identities {
  const known = cache.get(view);
  const identities = known?.index === view.appliedIndex ? known.identities : derive(view);
  cache.set(view, { index: view.appliedIndex, identities });
  return identities;
}

function derive(view: View): Identities {
  const identities = new Map<string, Identity>();
  if (view.level < appUsersLevel) return identities;
  const programs = [...view.services.values(), ...view.table('job').values()].toSorted((a, b) =>
    ageOf(a) < ageOf(b) ? -1 : 1,
  );
  const ofContainers = new Set(programs.flatMap((one) => (isProcess(one) ? [] : volumeNamesOf(one.spec))));
  const taken = new Set<number>();
  for (const [app, members] of groupBySharedFiles(programs, view)) {
    const mark = members.map(markOf).find((one) => one !== undefined);
    if (mark === undefined && !members.some(isProcess)) continue;
    const id = freeId(app, mark !== undefined, taken);
    taken.add(id);
    const access = accessOf(members, mark, view);
    const hadSharedUser =
      mark === undefined && members.some((one) => isProcess(one) && levelsOf(one, view).some(isEarlier));
    for (const member of members) {
      const containerVolumes = volumeNamesOf(member.spec).filter((name) => ofContainers.has(name));
      const user = { id, app, containerVolumes, ...(hadSharedUser && { hadSharedUser }) };
      const name = member.kind === 'Job' ? serviceNameOf(member.metadata.name) : member.metadata.name;
      if (isProcess(member)) identities.set(name, { user, access });
      else if (mark !== undefined) identities.set(name, { access });
    }
  }
  return identities;
}

/** Of its revisions, oldest first. */
const levelsOf = (program: Program, view: View): readonly (number | undefined)[] =>
  program.kind === 'Job'
    ? [program.status.level]
    : view.revisionsOf(program.metadata.name).map(({ level }) => level);

const isEarlier = (level = 0): boolean => level < appUsersLevel;

/** A2. `programs` and the result have the oldest first. Revisions of earlier levels with the same source run in one directory. */
function groupBySharedFiles(
  programs: readonly Program[],
  view: View,
): ReadonlyMap<string, readonly Program[]> {
  const filesOf = (one: Program): readonly string[] => {
    const { source } = one.spec;
    const sharesSource =
      source !== undefined && markOf(one) === undefined && isEarlier(levelsOf(one, view).at(-1));
    return [...volumeNamesOf(one.spec), ...(sharesSource ? [source.digest] : [])];
  };
  const apps = [...new Set(programs.map(appOf))];
  const joined = new Map<string, string>();
  const oldestOf = (app: string): string => {
    const older = joined.get(app);
    return older === undefined ? app : oldestOf(older);
  };
  const firstUsers = new Map<string, string>();
  for (const program of programs.filter(isProcess)) {
    for (const files of filesOf(program)) {
      const first = firstUsers.get(files) ?? appOf(program);
      firstUsers.set(files, first);
      const [a, b] = [oldestOf(first), oldestOf(appOf(program))];
      if (a === b) continue;
      if (apps.indexOf(a) < apps.indexOf(b)) joined.set(b, a);
      else joined.set(a, b);
    }
  }
  return groupBy(programs, (one) => oldestOf(appOf(one)));
}

/** The first id of the app that no older one has (A3). */
function freeId(app: string, isPreview: boolean, taken: ReadonlySet<number>): number {
  const pairs = (appIds.to - appIds.from) / 2 - 1;
  for (let attempt = 0; ; attempt += 1) {
    const pair = 1 + (Number.parseInt(hash128(`${app} ${attempt}`).slice(0, 12), 16) % pairs);
    const id = appIds.from + 2 * pair + Number(isPreview);
    if (!taken.has(id)) return id;
  }
}

function accessOf(
  members: readonly Program[],
  mark: string | undefined,
  view: View,
): NonNullable<Assigned['access']> {
  const services = members.filter((one) => one.kind === 'Service');
  const apps = [...new Set(members.flatMap(({ spec }) => spec.app ?? []))];
  const reached =
    mark === undefined
      ? services.filter(({ spec }) => isClosed(spec))
      : [...services, ...offeredToPreviews(repositoryOfMark(mark), view)];
  const reaches = reached.map(({ metadata }) => metadata.name);
  return { apps, reaches, ...(mark !== undefined && { isPreview: true }) };
}

/** The open services outside its production that the settings for its previews name, such as a database for tests. */
function offeredToPreviews(repository: string, view: View): readonly Service[] {
  const prefix = previewValuePrefixOf(repository);
  const words = new Set(
    [...view.settings.values()].flatMap(({ metadata, spec }) =>
      metadata.name.startsWith(prefix) ? spec.data.toLowerCase().split(/[^\w.-]+/) : [],
    ),
  );
  return [...view.services.values()].filter(
    (one) => words.has(hostOfService(one.metadata.name)) && appOf(one) !== repository && !isClosed(one.spec),
  );
}
