// Decides what protection does with each path and engine volume of an app, from a survey of its node. Pure.
//
// P1. Nothing that has data starts empty: it is copied, it stays, or the start is refused.
// P2. The apps that share a directory get one volume (sharing.ts). It stays if any of its users would keep the original (other-users.ts).
// P3. So does one with hard links to another mounted path, since no link can leave a volume.

import { OrionError } from '../lib/errors.ts';
import { isWithin } from '../lib/posix-path.ts';
import type { DataFacts } from '../model/data-facts.ts';
import { imageVolumeNameOf } from '../model/services/image-volumes.ts';
import { isSystemPath } from '../model/services/system-paths.ts';
import {
  conversionLimits,
  type Converted,
  type Finding,
  type Leftovers,
  type Survey,
  type SurveyBody,
} from '../model/volumes/conversion-schema.ts';
import { defaultPlace } from '../model/volumes/places.ts';
import { uncopiedHint } from '../model/volumes/policy.ts';
import type { OriginalSource } from '../model/volumes/status-schema.ts';
import { formatBytes } from '../views/text.ts';
import type { DataReport, Fate, HostPath } from './compose/translate/storage.ts';
import {
  followersOf,
  type ForeignMount,
  isOfProject,
  type Neighbours,
  otherUsersOf,
  type Reach,
  servicesOn,
  useOf,
} from './other-users.ts';
import { directoryAround, isData, linksOf, type SharedDirectory, type Use } from './sharing.ts';

export interface Project {
  readonly name: string;
  readonly directory: string;
  readonly data: Pick<
    DataReport,
    'paths' | 'engineVolumes' | 'isProtected' | 'reviewsAll' | 'sent' | 'hasCopies' | 'volumeFor'
  >;
}

/** A path, engine volume or image `VOLUME` of the app that may have data on a node. */
export interface Candidate {
  readonly title: string;
  readonly volume: string;
  /** The named disk of the volume. */
  readonly disk?: string | undefined;
  readonly source: OriginalSource;
  /** Absent for a volume of the engine. */
  readonly path?: HostPath;
  /** Its volume already has data, which is never replaced, or belongs to another app. */
  readonly isVolumeTaken?: boolean;
  /** A container of Compose has it (anonymous-volumes.ts). */
  readonly isAnonymous?: true;
  readonly fromImage?: Converted['fromImage'];
  /** It is the root of these mounts, which are not only writable ones of the app. */
  readonly shared?: SharedDirectory;
  /** The path of the candidate that contains it. It needs a volume of its own only if that one stays. */
  readonly root?: string;
  /** The volume whose settings it gets, if the app mounts only parts of it. */
  readonly settingsFrom?: string;
}

export interface Row {
  readonly title: string;
  readonly bytes?: number | undefined;
  readonly result: string;
  /** Of a writable path: the result in short, after its title. */
  readonly note?: string | undefined;
  readonly conversion?: Converted | undefined;
}

/** A path on another disk than the agent's, for whose volume the file names no disk. */
export interface DiskOffer {
  readonly title: string;
  readonly volume: string;
  readonly mountPoint: string;
  /** The named disk that it is on. Undefined if that disk has no name yet. */
  readonly disk: string | undefined;
  /** The path is all of that file system, so volumes cannot be next to it. */
  readonly isWholeDisk: boolean;
}

export interface ProtectionPlan {
  /** Undefined if no node has anything of the app. */
  readonly node: string | undefined;
  readonly rows: readonly Row[];
  readonly fates: ReadonlyMap<string, Fate>;
  readonly conversions: readonly Converted[];
  readonly offers: readonly DiskOffer[];
  /** A candidate that is not anonymous starts empty, or stays on its node although the user has not asked for that. */
  readonly hasChoices: boolean;
}

export interface Situation {
  readonly project: Project;
  readonly facts: DataFacts;
  readonly node: string | undefined;
  /** Its findings are in the order of the candidates. */
  readonly survey: Survey;
  readonly leftovers?: Leftovers | undefined;
  readonly neighbours?: Neighbours | undefined;
  readonly reach?: Reach | undefined;
  readonly isMove: boolean;
  /** Whether a path of the project has files on this machine, which is not that node. */
  readonly hasFilesElsewhere: (path: string) => boolean;
}

/** Whether a conversion of `app` may fill the volume. */
export const isFree = (volume: string, app: string, facts: DataFacts): boolean =>
  facts.volumes.every((one) => one.name !== volume || (!one.hasData && (one.owner ?? app) === app));

export const isConverted = (volume: string, facts: DataFacts): boolean =>
  facts.volumes.some((one) => one.name === volume && one.original !== undefined);

export function candidatesOf({ name, data }: Project, facts: DataFacts): readonly Candidate[] {
  const ofEngine = [...data.engineVolumes].map(([volume, engineName]): Candidate => ({
    title: `volume ${engineName}`,
    volume,
    source: { kind: 'docker', volume: engineName },
    isVolumeTaken: !isFree(volume, name, facts),
  }));
  const ofImages = facts.services
    .filter(({ app }) => app === name && data.reviewsAll)
    .flatMap(({ name: service, imagePaths }) =>
      imagePaths.map((path): Candidate => ({
        title: `${service}:${path}`,
        volume: imageVolumeNameOf(service, path),
        source: { kind: 'image', service, path },
      })),
    );
  const isNew = facts.services.every(({ app }) => app !== name);
  const isMounted = (volume: string): boolean =>
    facts.services.some(({ volumes }) => volumes.includes(volume));
  const ofPaths = data.paths
    .filter((path) => isNew || data.reviewsAll || (data.isProtected && !path.isMounted))
    .map((path): Candidate => ({
      title: path.title,
      volume: path.volume,
      source: { kind: 'path', path: path.path },
      path,
    }));
  return [
    ...ofEngine.filter(({ volume, isVolumeTaken }) =>
      data.reviewsAll
        ? isVolumeTaken !== true || !isConverted(volume, facts)
        : isVolumeTaken !== true && !isMounted(volume),
    ),
    ...ofImages.filter(({ volume }) => isFree(volume, name, facts)),
    ...ofPaths,
  ];
}

/** Asks the node where the mounted paths lead. `survey`: its route. */
export async function readReach(
  reach: Omit<Reach, 'realPaths'>,
  candidates: readonly Candidate[],
  situation: Pick<Situation, 'facts' | 'node'>,
  survey: (body: SurveyBody) => Promise<Survey>,
): Promise<Reach> {
  const { neighbours = [] } = surveyBodyOf(candidates, situation);
  const hasPaths = candidates.some(({ path }) => path !== undefined);
  const { realPaths = [] } = hasPaths ? await survey({ originals: [], neighbours }) : {};
  return { ...reach, realPaths: new Map(neighbours.map((path, at) => [path, realPaths[at] ?? path])) };
}

/** P2. Marks the candidates that are roots of shared directories, and adds the roots that only other apps mount. */
export function withRoots(
  candidates: readonly Candidate[],
  situation: Pick<Situation, 'project' | 'facts' | 'node' | 'reach'>,
): readonly Candidate[] {
  const { project, facts, node, reach } = situation;
  if (reach === undefined) return candidates;
  const app = project.name;
  const usesOf = ({ path }: Candidate): readonly Use[] =>
    path === undefined || path.obstacle !== undefined
      ? []
      : [useOf({ app, source: path.path, isWritable: path.isWritable }, situation)];
  const uses = [...candidates.flatMap(usesOf), ...followersOf(situation)];
  const converted = facts.volumes.flatMap(
    ({ original }) => (original?.node === node && original?.path) || [],
  );
  const staying = candidates.flatMap(({ path }) => (path?.obstacle === undefined ? [] : path.path));
  const mayHold = ({ source, real }: Use): boolean =>
    !reach.holdsProjects(source) &&
    ![...converted, ...staying].some((path) => isWithin(path, [source, real]));
  const roots = new Map<string, Candidate>();
  const marked = candidates.map((candidate): Candidate => {
    const [own] = usesOf(candidate);
    if (own === undefined || candidate.path === undefined) return candidate;
    const shared = directoryAround(own, uses, mayHold);
    const { source } = shared.root;
    const isAlone = own.isWritable && shared.uses.length === 1;
    if (isAlone || !isData(shared, reach.isAsked) || !(own.isWritable || mayHold(shared.root)))
      return candidate;
    // No mount of a part of a volume follows a link, so the survey must look at each.
    const inner = [...new Set(uses.map((one) => one.source))].filter(
      (one) => one !== source && isWithin(one, [source]),
    );
    if (source === own.source)
      return {
        ...candidate,
        shared,
        path: { ...candidate.path, inner: [...new Set([...candidate.path.inner, ...inner])] },
      };
    if (shared.root.app !== app && !roots.has(source)) {
      const [title, volume] = [source, project.data.volumeFor(source)];
      const path = {
        ...candidate.path,
        path: source,
        title,
        volume,
        inner,
        isInProject: false,
        isMounted: true,
      };
      const { disk, volume: settingsFrom } = candidate;
      roots.set(source, {
        title,
        volume,
        disk,
        settingsFrom,
        source: { kind: 'path', path: source },
        path,
        shared,
      });
    }
    return { ...candidate, root: source };
  });
  return [...marked, ...roots.values()];
}

/** Only these candidates are measured. */
export const mayBeCopied = ({ path, isVolumeTaken, shared }: Candidate): boolean =>
  path === undefined
    ? isVolumeTaken !== true
    : (path.isWritable || shared !== undefined) && path.obstacle === undefined;

/** Whether there are files, or may be. */
export const hasContent = (finding: Finding | undefined): boolean =>
  finding?.kind === 'file' || (finding?.kind === 'directory' && finding.isEmpty !== true);

/** What a survey must find out. */
export function surveyBodyOf(
  candidates: readonly Candidate[],
  situation: Pick<Situation, 'facts' | 'node'>,
): SurveyBody {
  const originals = candidates.map((one) => ({
    source: one.source,
    inner: [...(one.path?.inner ?? [])],
    disk: one.disk,
    measures: mayBeCopied(one),
  }));
  const mounted = [
    ...candidates.flatMap(({ path }) => path?.path ?? []),
    ...servicesOn(situation).flatMap(({ mounts }) => mounts.map(({ source }) => source)),
  ];
  const neighbours = [...new Set(mounted)]
    .filter((path) => !isSystemPath(path))
    .slice(0, conversionLimits.neighboursMax);
  return { originals, neighbours };
}

type Decision = Omit<Row, 'title'> & { readonly fate?: Fate; readonly offer?: DiskOffer | undefined };

/** Throws CONFLICT. */
export function planProtection(candidates: readonly Candidate[], situation: Situation): ProtectionPlan {
  const { survey, node, project } = situation;
  const spaces = [{ ...survey, disk: undefined }, ...(survey.disks ?? [])].map(
    ({ disk, spareBytes: own, holderBytes: holder = Infinity }) => ({ disk, own, holder }),
  );
  // The leader refuses a conversion onto a disk that the node lacks, with a hint.
  const spaceFor = ({ disk }: Candidate): Record<'own' | 'holder', number> =>
    spaces.find((one) => one.disk === disk) ?? { own: Infinity, holder: Infinity };
  const found = candidates.map((candidate, at) => ({ candidate, finding: survey.findings[at] ?? missing }));
  // Engine volumes cannot stay, so they get space first. Paths follow by size, so that one large library does not crowd out the rest.
  const weightOf = ({ candidate, finding }: (typeof found)[number]): number =>
    candidate.path === undefined ? -1 : (finding.bytes ?? 0);
  const decisions = new Map<Candidate, Decision>();
  const convertedRootOf = ({ root }: Candidate): Candidate | undefined =>
    candidates.find((one) => root !== undefined && one.path?.path === root && decisions.get(one)?.conversion);
  for (const { candidate, finding } of found.toSorted(
    (a, b) => depthOf(a) - depthOf(b) || weightOf(a) - weightOf(b),
  )) {
    const root = convertedRootOf(candidate);
    decisions.set(
      candidate,
      root === undefined
        ? (keep(candidate, finding, situation) ?? convert(candidate, finding, spaceFor(candidate), situation))
        : { result: `in the volume of ${root.title}` },
    );
  }
  assertDistinct(
    found.filter(({ candidate }) => convertedRootOf(candidate) === undefined),
    ({ candidate }) => decisions.get(candidate)?.conversion !== undefined,
  );
  const decided = candidates.map((candidate) => ({ ...candidate, result: '', ...decisions.get(candidate) }));
  return {
    node,
    rows: [
      ...decided.map(({ title, bytes, result, conversion, note, path, fate }) => ({
        title,
        bytes,
        result,
        conversion,
        note: path && fate?.kind === 'volume' ? 'is kept in a volume, and not at that path' : note,
      })),
      ...(project.data.reviewsAll ? project.data.sent : []).map((title) => ({
        title,
        result: 'travels with the app',
      })),
    ],
    fates: new Map(decided.flatMap(({ path, fate }) => (path && fate ? [[path.path, fate] as const] : []))),
    hasChoices: decided.some(
      ({ fate, ...candidate }) =>
        candidate.isAnonymous !== true && (fate !== undefined || mayBeCopied(candidate)),
    ),
    offers: decided.flatMap(({ offer }) => offer ?? []),
    conversions: decided.flatMap(({ conversion }) => conversion ?? []),
  };
}

const depthOf = ({ candidate }: Found): number => Number(candidate.root !== undefined);

interface Found {
  readonly candidate: Candidate;
  readonly finding: Finding;
}

/** The importer keeps the mounts of one app together by their written paths. A conversion would split two that only lead to the same files. */
function assertDistinct(all: readonly Found[], converts: (one: Found) => boolean): void {
  const leadsInto = (inner: Found, outer: Found): boolean => {
    const isReallyWithin =
      outer.finding.realPath !== undefined &&
      isWithin(inner.finding.realPath ?? '/', [outer.finding.realPath]);
    const [innerPath, outerPath] = [inner.candidate.path?.path, outer.candidate.path?.path];
    if (innerPath === undefined || outerPath === undefined)
      return converts(inner) && converts(outer) && isReallyWithin;
    if (isWithin(innerPath, [outerPath]) || !(converts(inner) || converts(outer))) return false;
    return (
      isReallyWithin ||
      outer.finding.within?.includes(innerPath) === true ||
      inner.finding.above?.includes(outerPath) === true
    );
  };
  for (const outer of all) {
    const inner = all.find((one) => one !== outer && leadsInto(one, outer));
    if (inner !== undefined)
      throw refusal(
        `${inner.candidate.title} leads into ${outer.candidate.title}: write both with the same path`,
      );
  }
}

const missing: Finding = { kind: 'missing' };

const refusal = (text: string): OrionError => new OrionError('CONFLICT', `${text}. Nothing was changed.`);

function stays(reason: string, { node = 'its node' }: Situation, bytes?: number): Decision {
  const result = `stays on ${node} without a copy: ${reason}`;
  return { bytes, result, note: result };
}

/** The decision for data that is not copied. Undefined for data that is. */
function keep(candidate: Candidate, finding: Finding, situation: Situation): Decision | undefined {
  const { title, volume, source, path, isVolumeTaken, shared } = candidate;
  const { node = 'any node', project, neighbours, hasFilesElsewhere } = situation;
  if (path !== undefined && neighbours?.deferred?.includes(path.path) === true && hasPlace(finding))
    return { result: 'becomes a volume at the end, while its apps run' };
  if (isVolumeTaken === true) {
    const hasData = finding.kind === 'directory' && finding.isEmpty !== true && source.kind === 'docker';
    const hint = hasData
      ? `; to replace that: orion volume import ${volume} --from ${node}:docker:${source.volume}`
      : '';
    return { result: `not copied: the volume ${volume} has data already${hint}` };
  }
  assertStopped(candidate, finding, situation);
  if (finding.kind === 'remote')
    return { result: 'network file system: the app runs on nodes that mount it', fate: { kind: 'remote' } };
  const isWritten = shared?.uses.some(({ isWritable }) => isWritable) === true;
  const isLibrary =
    shared !== undefined && (finding.kind === 'directory' || (isWritten && finding.kind === 'file'));
  if (path?.isWritable === false && !isLibrary)
    return { result: 'read-only: the app runs on nodes that have it' };
  if (finding.kind === 'special') return { result: "socket or device: the app gets its node's own" };
  const isAway = path !== undefined && !hasContent(finding) && hasFilesElsewhere(path.path);
  if (isAway && (path.obstacle === undefined || situation.node !== undefined))
    throw refusal(
      `${title} has files on this machine, but not on ${node}: copy the project to a node, and start it there`,
    );
  if (path?.obstacle !== undefined) return stays(path.obstacle, situation);
  const orKeep = path === undefined ? '' : `. To leave it as it is, list it in x-orion.local`;
  if (finding.refusal !== undefined && shared !== undefined) return stays(finding.refusal, situation);
  if (finding.refusal !== undefined)
    throw refusal(`${title} cannot become a volume: ${finding.refusal}${orKeep}`);
  if (finding.kind === 'missing') {
    if (shared?.uses.some(({ app }) => app !== project.name) === true)
      return stays('other apps mount it, but it does not exist', situation);
    if (path?.isMounted === true)
      throw refusal(
        `${project.name} mounts ${title}, which ${node} does not have: mount its disk, or create it`,
      );
    return { result: 'not found: it becomes a new, empty volume', fate: { kind: 'volume' } };
  }
  if (path === undefined) return undefined;
  const other = otherUsersOf(path, finding, situation, shared?.uses).find(({ needsFiles }) => needsFiles);
  if (other !== undefined) return stays(`${other.title} uses it, too`, situation, finding.bytes); // P2
  const [linked] = finding.hardLinked ?? [];
  return linked === undefined
    ? undefined
    : stays(`its files have hard links in ${linked}`, situation, finding.bytes); // P3
}

const hasPlace = ({ kind }: Finding): boolean => kind !== 'special' && kind !== 'remote';

/** The app must not still run under Compose, whatever name it has there. A volume of the engine cannot stay, so no container may use it. */
function assertStopped({ title, path }: Candidate, finding: Finding, situation: Situation): void {
  if (path?.isWritable === false) return;
  const user = finding.foreignMounts?.find((one) => {
    if (!one.isWritable && situation.neighbours?.tools.includes(one.container) === true) return false;
    const isOwn = one.project === undefined ? path?.obstacle === undefined : isOfProject(one, situation);
    return one.isRunning && one.parent === undefined && (path === undefined || (one.isWritable && isOwn));
  });
  if (user !== undefined) throw stillRunning(user, title, situation.node);
}

export function stillRunning(user: ForeignMount, title: string, node: string | undefined): OrionError {
  const hint = user.project === undefined ? 'stop it' : `run \`docker compose -p ${user.project} stop\``;
  return refusal(
    `The container ${user.container} on ${node} ${user.isWritable ? 'can write to' : 'reads'} ${title}: ${hint} first`,
  );
}

/** Subtracts the converted bytes from `space`. A path that does not fit stays. */
function convert(
  candidate: Candidate,
  finding: Finding,
  space: Record<'own' | 'holder', number>,
  situation: Situation,
): Decision {
  const { volume, disk, source, path, fromImage, shared, settingsFrom = volume } = candidate;
  const { kind, bytes = 0, canMove, fileSystem } = finding;
  const { project, isMove: mayMove, node } = situation;
  const isMovable = canMove === true && path?.isPinned === false;
  const isMove = mayMove && isMovable;
  const needed = { own: isMove ? 0 : bytes, holder: project.data.hasCopies(settingsFrom) ? bytes : 0 };
  const offer = offerFor(candidate, finding);
  if (path !== undefined && needed.holder > Math.max(0, space.holder))
    return {
      ...stays(
        `another node needs ${formatBytes(needed.holder - space.holder)} more space for one; for a volume without a copy, ${uncopiedHint} for it in x-orion.volumes`,
        situation,
        bytes,
      ),
      offer,
    };
  if (path !== undefined && needed.own > Math.max(0, space.own))
    return {
      ...stays(
        `${node} needs ${formatBytes(needed.own - space.own)} more space to hold it twice${isMovable ? '; --move needs none' : ''}`,
        situation,
        bytes,
      ),
      offer,
    };
  space.own -= needed.own;
  space.holder -= needed.holder;
  const isFile = kind === 'file' ? ({ isFile: true } as const) : {};
  const from =
    fileSystem?.places.includes(disk ?? defaultPlace) === false
      ? ` from the disk at ${fileSystem.mountPoint}`
      : '';
  // A path shows its volume.
  const others = new Set(path ? [] : otherUsersOf(path, finding, situation).map(({ title }) => title));
  const sharedWith = [...new Set(shared?.uses.map(({ app }) => app))]
    .filter((app) => app !== project.name)
    .sort();
  const linked = shared === undefined ? {} : linksOf(shared);
  const links = Object.keys(linked).length > 0 && { links: linked };
  const remarks = [
    `${isMove ? 'moved' : 'copied'}${from} into the volume ${volume} on ${disk === undefined ? "the agent's disk" : `the disk ${disk}`}`,
    ...(sharedWith.length > 0 ? [`it restarts and moves together with ${sharedWith.join(', ')}`] : []),
    ...(mayMove && !isMove ? ['it cannot be renamed'] : []),
    ...(others.size > 0 ? [`${[...others].join(' and ')} will not see its new files`] : []),
  ];
  return {
    bytes,
    offer,
    result: remarks.join('; '),
    fate: { kind: 'volume', ...isFile, ...links },
    conversion: {
      volume,
      source,
      ...(disk !== undefined && { disk }),
      ...isFile,
      ...(isMove && { isMove }),
      ...(fromImage && { fromImage }),
      ...(sharedWith.length > 0 && { sharedWith }),
      ...links,
    },
  };
}

function offerFor(
  { title, volume, disk, path }: Candidate,
  { fileSystem, realPath }: Finding,
): DiskOffer | undefined {
  if (path === undefined || disk !== undefined || fileSystem === undefined) return undefined;
  const { mountPoint, places } = fileSystem;
  if (places.includes(defaultPlace) || mountPoint === '/') return undefined;
  return { title, volume, mountPoint, disk: places[0], isWholeDisk: mountPoint === realPath };
}
