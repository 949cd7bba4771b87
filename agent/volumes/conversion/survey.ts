// Serves the *survey* that precedes a conversion: it describes the directories, files and engine volumes that
// would become volumes, with their sizes and their other users. It only reads.

import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { until } from '../../../src/lib/until.ts';
import type { Finding, SurveyBody } from '../../../src/model/volumes/conversion-schema.ts';
import { defaultPlace } from '../../../src/model/volumes/places.ts';
import { EngineGone } from '../../../src/platform/engine/engine.ts';
import { bulkTool, quickTool, tryRun } from '../../../src/platform/process/run.ts';
import type { BodyOf, ResultOf } from '../../../src/protocol/agent/declare.ts';
import type { surveyOriginals } from '../../../src/protocol/agent/survey.ts';
import { absentMountPointOf } from '../../mounts/mount-points.ts';
import { locate, networkTimeoutMs } from '../../paths/locate.ts';
import { isEmpty } from '../directories.ts';
import { MissingSource, resolved } from '../history/import-source.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import { spareBytesIn } from '../space.ts';
import { foreignMountsOf, leftoversOf, listForeign, type LocatedMount, locateMounts } from './containers.ts';
import { type Edit, findEdit } from './edits.ts';
import { Measurements, waitMs } from './measurements.ts';
import { canMove, findOriginal, type Surroundings } from './originals.ts';
import { findFormers } from './recognition.ts';
import { contains, findHardLinked, type ResolvedPath, resolvePath } from './sharing.ts';

/** How long a survey waits for a path that is being covered. */
const coveringMs = 20_000;

type RequestedOriginal = SurveyBody['originals'][number];

/** What all findings of one survey need. */
interface Others {
  readonly mounts: Promise<readonly LocatedMount[]>;
  readonly neighbours: readonly ResolvedPath[];
}

export class Surveyor {
  readonly #surroundings: Surroundings;
  readonly #volumes: Pick<VolumeReconciler, 'place' | 'layout' | 'paths'>;
  // One survey waits for several of these, so each must stay until the last one is done.
  readonly #sizes = new Measurements<number>({ isKept: true });
  readonly #hardLinks = new Measurements<string[]>({ isKept: true });
  readonly #edits = new Measurements<Edit>({ isKept: false });
  readonly #recognitions = new Measurements<Awaited<ReturnType<typeof findFormers>>>({ isKept: false });

  constructor(surroundings: Surroundings, volumes: Pick<VolumeReconciler, 'place' | 'layout' | 'paths'>) {
    this.#surroundings = surroundings;
    this.#volumes = volumes;
  }

  async survey(body: BodyOf<typeof surveyOriginals>): Promise<ResultOf<typeof surveyOriginals>> {
    const { originals, neighbours = [], project, recognise: paths = [], formers = [] } = body;
    const { place, layout } = this.#volumes;
    const { engine, nodeId } = this.#surroundings;
    const measures = originals.some((one) => one.measures === true);
    const isForEdits = originals.every(({ editedSince }) => editedSince !== undefined);
    const mounts = isForEdits ? Promise.resolve([]) : listForeign(engine).then(locateMounts);
    mounts.catch(() => {}); // Each finding reports it.
    const others = { mounts, neighbours: await Promise.all(neighbours.map(resolvePath)) };
    const recognition = { paths, formers };
    const [unfinished, recognised, ...findings] = await Promise.all([
      measures && layout.entriesOf('filling').length > 0 ? this.#bytesOf(layout.pathOf('filling')) : 0,
      paths.length * formers.length === 0
        ? []
        : this.#recognitions.resultOf(JSON.stringify(recognition), (signal) =>
            findFormers(nodeId, recognition, signal),
          ),
      ...originals.map((one) => this.#inspect(one, others)),
    ]);
    const isPending = ({ kind, refusal, bytes, isPartlySearched }: Finding, at: number): boolean =>
      originals[at]?.measures === true &&
      (originals[at].editedSince === undefined
        ? ['directory', 'file'].includes(kind) && (refusal ?? bytes) === undefined
        : isPartlySearched === true);
    return {
      findings,
      isMeasuring: unfinished === undefined || recognised === undefined || findings.some(isPending),
      spareBytes: (await spareBytesIn(place)) + (unfinished ?? 0),
      ...(neighbours.length > 0 && { realPaths: others.neighbours.map(({ path }) => path) }),
      ...(paths.length > 0 && recognised && { recognised }),
      ...(project && { leftovers: await leftoversOf(project, engine) }),
    };
  }

  async #inspect(requested: RequestedOriginal, { mounts, neighbours }: Others): Promise<Finding> {
    const { source: original, inner = [], measures = false, editedSince, returnedFrom } = requested;
    try {
      if (returnedFrom !== undefined) {
        const returned = this.#volumes.paths.returnOf(returnedFrom);
        if (returned === undefined) throw new Error(`it has not got the files of the volume ${returnedFrom}`);
        return { kind: 'directory', ...(await this.#editOf(returned.data, returned.time)) };
      }
      const unusual = original.kind === 'path' ? await unusualPath(original.path) : undefined;
      if (unusual !== undefined) return unusual;
      // `orion delete app` would take it for returned, and the user could write to it just before it is covered.
      if (original.kind === 'path')
        await until(() => !this.#volumes.paths.isCovering(original.path), { timeoutMs: coveringMs });
      const record =
        original.kind === 'path'
          ? this.#volumes.paths.recordAt(resolved(original.path) ?? original.path)
          : undefined;
      if (record !== undefined && record.phase !== 'returned') {
        const refusal = `it shows the volume ${record.name} of the app ${record.app}`;
        return { kind: record.file === undefined ? 'directory' : 'file', isCovered: true, refusal };
      }
      const { source, path } = await findOriginal(original, this.#surroundings);
      const stats = fs.statSync(path);
      const kind = stats.isFile() ? 'file' : 'directory';
      if (editedSince !== undefined) {
        // The return of a path has renamed its files.
        const since = record !== undefined && record.time > editedSince ? record.time : editedSince;
        return { kind, ...(await (measures ? this.#editOf(path, since) : this.#quickEditOf(path, since))) };
      }
      const location = await resolvePath(path);
      const found: Finding = {
        kind,
        realPath: path,
        isEmpty: stats.isDirectory() && isEmpty(path),
        foreignMounts: foreignMountsOf(await mounts, source, location),
      };
      if (!measures) return found;
      if (original.kind === 'path') assertNoLinks(original.path, path, inner);
      const [bytes, hardLinked] = await Promise.all([
        stats.isFile() ? Math.min(stats.size, stats.blocks * 512) : this.#bytesOf(path),
        original.kind === 'path' ? this.#hardLinkedWith(location, neighbours) : [],
      ]);
      const target = this.#volumes.layout.sites.named(requested.disk);
      const { root } = target;
      const isUsable = requested.disk === undefined || target.obstacle() === undefined;
      const site = isUsable && fs.existsSync(root) ? root : this.#surroundings.agentDirectory;
      return {
        ...found,
        ...(bytes !== undefined && hardLinked !== undefined && { bytes, hardLinked }),
        canMove: original.kind === 'path' && stats.isDirectory() && isUsable && canMove(path, site),
        within: neighbours.filter((one) => contains(location, one)).map(({ written }) => written),
        above: neighbours
          .filter((one) => contains(one, location) && !contains(location, one))
          .map(({ written }) => written),
        fileSystem: { mountPoint: location.mountPoint, places: await this.#placesOn(location) },
      };
    } catch (error) {
      const isMissing =
        error instanceof MissingSource || (error instanceof EngineGone && !mayBeOnDisk(original));
      return isMissing ? { kind: 'missing' } : { kind: 'directory', refusal: messageOf(error) };
    }
  }

  async #editOf(path: string, time: string): Promise<Edit> {
    const { agentDirectory } = this.#surroundings;
    const found = await this.#edits.resultOf(JSON.stringify([path, time]), (signal) =>
      findEdit({ agentDirectory, path, time }, { ...bulkTool, signal }),
    );
    return found ?? { isPartlySearched: true };
  }

  #quickEditOf(path: string, time: string): Promise<Edit> {
    const { agentDirectory } = this.#surroundings;
    const options = { ...quickTool, timeoutMs: waitMs };
    return findEdit({ agentDirectory, path, time }, options).catch(() => ({ isPartlySearched: true }));
  }

  /** The places for volumes that are on the file system of `location`. */
  async #placesOn({ device }: ResolvedPath): Promise<string[]> {
    const sites = this.#volumes.layout.sites.present();
    const locations = await Promise.all(sites.map(({ root }) => resolvePath(root)));
    return sites.filter((_, at) => locations[at]?.device === device).map(({ disk = defaultPlace }) => disk);
  }

  /** Undefined while it is measured. */
  #hardLinkedWith(own: ResolvedPath, others: readonly ResolvedPath[]): Promise<string[] | undefined> {
    return this.#hardLinks.resultOf(JSON.stringify([own, others]), (signal) =>
      findHardLinked(own, others, signal),
    );
  }

  /** Undefined while it is measured. */
  #bytesOf(path: string): Promise<number | undefined> {
    return this.#sizes.resultOf(path, async (signal) => {
      // du fails if a file vanishes meanwhile, and still prints the sum.
      const { stdout } = await tryRun(['du', '-skx', '--', path], { ...bulkTool, signal });
      return (Number.parseInt(stdout, 10) || 0) * 1_024;
    });
  }
}

/**
 * Undefined for a file or directory on a local disk, and for a path that could be created there. Throws a
 * message for the user.
 */
export async function unusualPath(path: string, locatePath = locate): Promise<Finding | undefined> {
  const isOnNetwork = async (one: string): Promise<boolean> => {
    const location = await locatePath(one, { timeoutMs: networkTimeoutMs });
    // The synchronous calls that follow would block the agent.
    if (location.kind === 'unresponsive') throw new Error(`the file system of ${one} does not respond`);
    return location.kind === 'found' && location.isOnNetwork;
  };
  if (await isOnNetwork(path)) return { kind: 'remote' };
  let existing = path;
  while (resolved(existing) === undefined) existing = dirname(existing);
  if (existing !== path && (await isOnNetwork(existing)))
    throw new Error(`it would be on the network file system of ${existing}, but does not exist: create it`);
  // Its data may be on a disk that is not there.
  const absent = absentMountPointOf(join(resolved(existing) ?? existing, relative(existing, path)));
  if (absent !== undefined) throw new Error(`/etc/fstab lists ${absent}, but nothing is mounted there`);
  const stats = existing === path ? fs.statSync(path) : undefined;
  return stats !== undefined && !stats.isFile() && !stats.isDirectory() ? { kind: 'special' } : undefined;
}

/** Where Docker and Podman keep their volumes, unless they are configured otherwise. */
const engineDirectories = ['/var/lib/docker/volumes', '/var/lib/containers/storage/volumes'];

/** Tells an engine that is stopped from a node that has none. */
const mayBeOnDisk = (source: RequestedOriginal['source']): boolean =>
  source.kind !== 'docker' || engineDirectories.some((one) => fs.existsSync(join(one, source.volume)));

/** A mount of a part of a volume follows no link out of it. */
function assertNoLinks(root: string, realRoot: string, inner: readonly string[]): void {
  for (const path of inner.filter((one) => isWithin(one, [root]))) {
    const real = resolved(path);
    if (real !== undefined && real !== join(realRoot, relative(root, path)))
      throw new Error(`${path} is a link to ${real}: mount that path instead`);
  }
}
