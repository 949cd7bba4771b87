// Decides what protection does with each path and engine volume of an app, from a survey of its node. Pure.
//
// P1. Nothing that has data starts empty: it is copied, it stays, or the start is refused.
// P2. A directory that another app uses stays, since that app would keep using the original.

import { OrionError } from '../lib/errors.ts';
import type { DataFacts } from '../model/data-facts.ts';
import { isWithin } from '../model/security/privileges.ts';
import { imageVolumeNameOf } from '../model/services/image-volumes.ts';
import { isWideDirectory } from '../model/services/system-paths.ts';
import type { Converted, Finding, Survey, SurveyBody } from '../model/volumes/conversion-schema.ts';
import type { OriginalSource } from '../model/volumes/status-schema.ts';
import { validName } from './compose/translate/names.ts';
import type { DataReport, Fate, HostPath } from './compose/translate/storage.ts';

export interface Project {
  readonly name: string;
  readonly directory: string;
  readonly data: Pick<DataReport, 'paths' | 'engineVolumes' | 'reviewsAll' | 'sent' | 'hasCopies'>;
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
}

export interface Row {
  readonly title: string;
  readonly bytes?: number | undefined;
  readonly result: string;
  readonly conversion?: Converted | undefined;
}

export interface ProtectionPlan {
  /** Undefined if no node has anything of the app. */
  readonly node: string | undefined;
  readonly rows: readonly Row[];
  readonly fates: ReadonlyMap<string, Fate>;
  readonly conversions: readonly Converted[];
  /** A candidate starts empty, or stays on its node although the user has not asked for that. */
  readonly hasChoices: boolean;
}

export interface Situation {
  readonly project: Project;
  readonly facts: DataFacts;
  readonly node: string | undefined;
  /** Its findings are in the order of the candidates. */
  readonly survey: Survey;
  readonly isMove: boolean;
  /** Whether a path of the project has files on this machine, which is not that node. */
  readonly hasFilesElsewhere: (path: string) => boolean;
}

export function candidatesOf({ name, data }: Project, facts: DataFacts): readonly Candidate[] {
  const isFree = (volume: string): boolean =>
    facts.volumes.every((one) => one.name !== volume || (!one.hasData && (one.owner ?? name) === name));
  const ofEngine = [...data.engineVolumes].map(([volume, engineName]): Candidate => ({
    title: `volume ${engineName}`,
    volume,
    source: { kind: 'docker', volume: engineName },
    isVolumeTaken: !isFree(volume),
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
  const ofPaths = data.paths
    .filter(({ isMounted }) => data.reviewsAll || !isMounted)
    .map((path): Candidate => ({
      title: path.title,
      volume: path.volume,
      source: { kind: 'path', path: path.path },
      path,
    }));
  const isConverted = (volume: string): boolean =>
    facts.volumes.some((one) => one.name === volume && one.original !== undefined);
  return [
    ...ofEngine.filter(
      ({ volume, isVolumeTaken }) => isVolumeTaken !== true || (data.reviewsAll && !isConverted(volume)),
    ),
    ...ofImages.filter(({ volume }) => isFree(volume)),
    ...ofPaths,
  ];
}

/** Only these candidates are measured. */
export const mayBeCopied = ({ path, isVolumeTaken }: Candidate): boolean =>
  path === undefined ? isVolumeTaken !== true : path.isWritable && path.obstacle === undefined;

/** What a survey must find out. */
export const originalsOf = (candidates: readonly Candidate[]): SurveyBody['originals'] =>
  candidates.map((one) => ({
    source: one.source,
    inner: [...(one.path?.inner ?? [])],
    disk: one.disk,
    measures: mayBeCopied(one),
  }));

type Decision = Omit<Row, 'title'> & { readonly fate?: Fate };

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
  for (const { candidate, finding } of found.toSorted((a, b) => weightOf(a) - weightOf(b)))
    decisions.set(
      candidate,
      keep(candidate, finding, situation) ?? convert(candidate, finding, spaceFor(candidate), situation),
    );
  assertDistinct(found.filter(({ candidate }) => decisions.get(candidate)?.conversion !== undefined));
  const decided = candidates.map((candidate) => ({ ...candidate, result: '', ...decisions.get(candidate) }));
  return {
    node,
    rows: [
      ...decided.map(({ title, bytes, result, conversion }) => ({ title, bytes, result, conversion })),
      ...(project.data.reviewsAll ? project.data.sent : []).map((title) => ({
        title,
        result: 'travels with the app',
      })),
    ],
    fates: new Map(decided.flatMap(({ path, fate }) => (path && fate ? [[path.path, fate] as const] : []))),
    hasChoices: decided.some(({ fate, ...candidate }) => fate !== undefined || mayBeCopied(candidate)),
    conversions: decided.flatMap(({ conversion }) => conversion ?? []),
  };
}

/** Two paths that lead to the same files would become two volumes. */
function assertDistinct(all: readonly { readonly candidate: Candidate; readonly finding: Finding }[]): void {
  for (const { candidate, finding } of all) {
    const { realPath } = finding;
    const other = all.find(
      (one) =>
        one.candidate !== candidate &&
        realPath !== undefined &&
        isWithin(one.finding.realPath ?? '/', [realPath]),
    );
    if (other !== undefined)
      throw refusal(`${other.candidate.title} leads into ${candidate.title}: write both with the same path`);
  }
}

const missing: Finding = { kind: 'missing' };

const refusal = (text: string): OrionError => new OrionError('CONFLICT', `${text}. Nothing was changed.`);

const stays = (reason: string, { node = 'its node' }: Situation, bytes?: number): Decision => ({
  bytes,
  result: `stays on ${node} without a copy: ${reason}`,
});

/** The decision for data that is not copied. Undefined for data that is. */
function keep(candidate: Candidate, finding: Finding, situation: Situation): Decision | undefined {
  const { title, volume, source, path, isVolumeTaken } = candidate;
  const { node = 'any node', project, hasFilesElsewhere } = situation;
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
  if (path?.isWritable === false) return { result: 'read-only: the app runs on nodes that have it' };
  if (finding.kind === 'special') return { result: "socket or device: the app gets its node's own" };
  if (path?.obstacle !== undefined) return stays(path.obstacle, situation);
  const orKeep = path === undefined ? '' : `. To leave it as it is, list it in x-orion.local`;
  if (finding.refusal !== undefined)
    throw refusal(`${title} cannot become a volume: ${finding.refusal}${orKeep}`);
  if ((finding.kind === 'missing' || finding.isEmpty === true) && path && hasFilesElsewhere(path.path))
    throw refusal(
      `${title} has files on this machine, but not on ${node}: copy the project to a node, and start it there`,
    );
  if (finding.kind === 'missing') {
    if (path?.isMounted === true)
      throw refusal(
        `${project.name} mounts ${title}, which ${node} does not have: mount its disk, or create it`,
      );
    return { result: 'not found: it becomes a new, empty volume', fate: { kind: 'volume' } };
  }
  const other = path && otherUserOf(path.path, finding, situation);
  return other === undefined ? undefined : stays(`${other} uses it, too`, situation, finding.bytes);
}

/** The app must not still run under Compose, whatever name it has there. */
function assertStopped({ title, path }: Candidate, finding: Finding, { project, node }: Situation): void {
  const isOwn = ({ project: name, directory }: NonNullable<Finding['foreignMounts']>[number]): boolean =>
    name === undefined
      ? path?.obstacle === undefined
      : validName(name) === project.name || directory === project.directory;
  const writer = finding.foreignMounts?.find(
    (one) =>
      one.isRunning && one.isWritable && one.parent === undefined && (path === undefined || isOwn(one)),
  );
  if (writer === undefined || path?.isWritable === false) return;
  const hint = writer.project === undefined ? 'stop it' : `run \`docker compose -p ${writer.project} down\``;
  throw refusal(`The container ${writer.container} on ${node} can write to ${title}: ${hint} first`);
}

/** P2. A file manager or a monitor that mounts a wide directory above it does not count. */
function otherUserOf(
  path: string,
  finding: Finding,
  { project, facts, node }: Situation,
): string | undefined {
  const countsFromAbove = (parent: string, isWritable: boolean): boolean =>
    isWritable && !isWideDirectory(parent) && !isWithin(project.directory, [parent]);
  const service = facts.services.find(
    (one) =>
      one.app !== project.name &&
      (one.node ?? node) === node &&
      one.mounts.some(
        ({ source, readOnly }) =>
          isWithin(source, [path]) ||
          (isWithin(path, [source]) && countsFromAbove(source, readOnly !== true)),
      ),
  );
  if (service !== undefined) return `the app ${service.app}`;
  const foreign = finding.foreignMounts?.find(
    ({ project: name, directory, isRunning, isWritable, parent }) =>
      (name === undefined
        ? isRunning
        : validName(name) !== project.name && directory !== project.directory) &&
      (parent === undefined || countsFromAbove(parent, isWritable)),
  );
  return foreign && `the container ${foreign.container}`;
}

/** Subtracts the converted bytes from `space`. A path that does not fit stays. */
function convert(
  { volume, disk, source, path }: Candidate,
  { kind, bytes = 0, canMove }: Finding,
  space: Record<'own' | 'holder', number>,
  situation: Situation,
): Decision {
  const { project, isMove: mayMove, node } = situation;
  const isMovable = canMove === true && path?.isPinned === false;
  const isMove = mayMove && isMovable;
  const needed = { own: isMove ? 0 : bytes, holder: project.data.hasCopies(volume) ? bytes : 0 };
  if (path !== undefined && needed.holder > Math.max(0, space.holder))
    return stays('no other node has the space for one', situation, bytes);
  if (path !== undefined && needed.own > Math.max(0, space.own))
    return stays(
      `${node} has no space to hold it twice${isMovable ? '; --move needs none' : ''}`,
      situation,
      bytes,
    );
  space.own -= needed.own;
  space.holder -= needed.holder;
  const isFile = kind === 'file' ? ({ isFile: true } as const) : {};
  const cannotMove = mayMove && !isMove ? '; it cannot be renamed' : '';
  return {
    bytes,
    result: `${isMove ? 'moved' : 'copied'} into the volume ${volume}${cannotMove}`,
    fate: { kind: 'volume', ...isFile },
    conversion: { volume, source, ...(disk !== undefined && { disk }), ...isFile, ...(isMove && { isMove }) },
  };
}
