// Describes directories, files and engine volumes of this node before a conversion. It only reads.
// Owns: the measurements that outlast a request.

import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/model/security/privileges.ts';
import {
  conversionLimits,
  type Finding,
  type SurveyBody,
} from '../../../src/model/volumes/conversion-schema.ts';
import { EngineGone } from '../../../src/platform/engine/engine.ts';
import { bulkTool, quickTool, run, tryRun } from '../../../src/platform/process/run.ts';
import type { ResultOf } from '../../../src/protocol/agent/declare.ts';
import type { surveyOriginals } from '../../../src/protocol/agent/survey.ts';
import { absentMountPointOf } from '../../mounts/mount-points.ts';
import { locate, networkTimeoutMs } from '../../paths/locate.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import { isEmpty } from '../directories.ts';
import {
  type ImportSource,
  type ListedContainer,
  MissingSource,
  resolved,
} from '../history/import-source.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';
import { spareBytesIn } from '../space.ts';
import { canMove, findOriginal, type Surroundings } from './originals.ts';

/** How long a request waits for sizes, and looks for edits. */
const waitMs = 3_000;
/** A measurement ends when no request has asked for it for so long. */
const forgetMs = 15_000;

interface Measurement {
  readonly done: Promise<void>;
  readonly expiry: NodeJS.Timeout;
  bytes?: number;
}

type Asked = SurveyBody['originals'][number];

export class Surveyor {
  readonly #surroundings: Surroundings;
  readonly #volumes: Pick<VolumeReconciler, 'place' | 'layout'>;
  /** By path. */
  readonly #measurements = new Map<string, Measurement>();

  constructor(surroundings: Surroundings, volumes: Pick<VolumeReconciler, 'place' | 'layout'>) {
    this.#surroundings = surroundings;
    this.#volumes = volumes;
  }

  async survey({ originals }: SurveyBody): Promise<ResultOf<typeof surveyOriginals>> {
    const { place, layout } = this.#volumes;
    const measures = originals.some((one) => one.measures === true);
    const isForEdits = originals.every(({ editedSince }) => editedSince !== undefined);
    const containers = isForEdits ? Promise.resolve([]) : this.#foreignContainers();
    containers.catch(() => {}); // Each finding reports it.
    const [unfinished, ...findings] = await Promise.all([
      measures && layout.entriesOf('filling').length > 0 ? this.#bytesOf(layout.pathOf('filling')) : 0,
      ...originals.map((one) => this.#inspect(one, containers)),
    ]);
    const lacksSize = ({ kind, refusal, bytes }: Finding, at: number): boolean =>
      originals[at]?.measures === true && kind === 'directory' && (refusal ?? bytes) === undefined;
    return {
      findings,
      isMeasuring: unfinished === undefined || findings.some(lacksSize),
      spareBytes: (await spareBytesIn(place)) + (unfinished ?? 0),
    };
  }

  async #inspect(asked: Asked, containers: Promise<readonly ListedContainer[]>): Promise<Finding> {
    const { source: original, inner = [], measures = false, editedSince } = asked;
    try {
      const unusual = original.kind === 'path' ? await unusualPath(original.path) : undefined;
      if (unusual !== undefined) return unusual;
      const { source, path } = await findOriginal(original, this.#surroundings);
      const stats = fs.statSync(path);
      const kind = stats.isFile() ? 'file' : 'directory';
      if (editedSince !== undefined) return { kind, ...(await editIn(path, editedSince)) };
      const found: Finding = {
        kind,
        realPath: path,
        isEmpty: stats.isDirectory() && isEmpty(path),
        foreignMounts: foreignMountsOf(await containers, source, path),
      };
      if (!measures) return found;
      if (original.kind === 'path') assertNoLinks(original.path, path, inner);
      const bytes = stats.isFile() ? Math.min(stats.size, stats.blocks * 512) : await this.#bytesOf(path);
      const target = this.#volumes.layout.sites.named(asked.disk);
      const { root } = target;
      const isUsable = asked.disk === undefined || target.obstacle() === undefined;
      const site = fs.existsSync(root) ? root : this.#surroundings.agentDirectory;
      return {
        ...found,
        ...(bytes !== undefined && { bytes }),
        canMove: original.kind === 'path' && stats.isDirectory() && isUsable && canMove(path, site),
      };
    } catch (error) {
      const isMissing = error instanceof MissingSource || (error instanceof EngineGone && !measures);
      return isMissing ? { kind: 'missing' } : { kind: 'directory', refusal: messageOf(error) };
    }
  }

  async #foreignContainers(): Promise<readonly ListedContainer[]> {
    try {
      const all = await this.#surroundings.engine.ask<readonly ListedContainer[]>({
        path: '/containers/json?all=1',
      });
      return all.filter(({ Labels }) => Labels?.[labelNames.agent] === undefined);
    } catch (error) {
      if (error instanceof EngineGone) return [];
      throw error;
    }
  }

  /** Undefined while it is measured. */
  async #bytesOf(path: string): Promise<number | undefined> {
    const measurement = this.#measurements.get(path) ?? this.#measure(path);
    measurement.expiry.refresh();
    await Promise.race([measurement.done, sleep(waitMs, undefined, { ref: false })]);
    return measurement.bytes;
  }

  #measure(path: string): Measurement {
    const stop = new AbortController();
    const expire = (): void => {
      stop.abort();
      this.#measurements.delete(path);
    };
    const du = async (): Promise<void> => {
      // du fails if a file vanishes meanwhile, and still prints the sum.
      const { stdout } = await tryRun(['du', '-skx', '--', path], { ...bulkTool, signal: stop.signal });
      measurement.bytes = (Number.parseInt(stdout, 10) || 0) * 1_024;
    };
    const measurement: Measurement = { done: du(), expiry: setTimeout(expire, forgetMs).unref() };
    this.#measurements.set(path, measurement);
    return measurement;
  }
}

/** Undefined for a file or directory on a local disk, and for a path that could be created there. Throws a message for the user. */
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

/** A mount of a part of a volume follows no link out of it. */
function assertNoLinks(root: string, realRoot: string, inner: readonly string[]): void {
  for (const path of inner.filter((one) => isWithin(one, [root]))) {
    const real = resolved(path);
    if (real !== undefined && real !== join(realRoot, relative(root, path)))
      throw new Error(`${path} is a link to ${real}: mount that path instead`);
  }
}

/** The first file that has changed since `time`, or else the first directory. */
async function editIn(path: string, time: string): Promise<Pick<Finding, 'edited' | 'isPartlySearched'>> {
  for (const type of ['f', 'd']) {
    const command = ['find', path, '-xdev', '-type', type, '-newerct', time, '-print0', '-quit'];
    const found = await run(command, { ...quickTool, timeoutMs: waitMs }).catch(() => undefined);
    if (found === undefined) return { isPartlySearched: true };
    if (found !== '') return { edited: found.slice(0, -1) };
  }
  return {};
}

function foreignMountsOf(
  containers: readonly ListedContainer[],
  source: ImportSource,
  path: string,
): NonNullable<Finding['foreignMounts']> {
  const all: NonNullable<Finding['foreignMounts']> = [];
  for (const { Names, State = '', Labels, Mounts } of containers) {
    const project = Labels?.['com.docker.compose.project'];
    const directory = Labels?.['com.docker.compose.project.working_dir'];
    for (const { Name, Source = '', RW } of Mounts ?? []) {
      const mounted = Source.startsWith('/') ? (resolved(Source) ?? Source) : undefined;
      const isWithinIt =
        (source.kind === 'docker' && (Name === source.volume || Source === source.volume)) ||
        (mounted !== undefined && isWithin(mounted, [path]));
      const isAbove = source.kind === 'path' && mounted !== undefined && isWithin(path, [mounted]);
      if (!isWithinIt && !isAbove) continue;
      all.push({
        container: Names[0]?.replace(/^\//, '') ?? '',
        ...(project !== undefined && { project }),
        ...(directory !== undefined && { directory }),
        isRunning: ['running', 'paused', 'restarting'].includes(State),
        isWritable: RW !== false,
        ...(!isWithinIt && { parent: Source }),
      });
    }
  }
  return all
    .toSorted((a, b) => Number(b.isRunning) - Number(a.isRunning))
    .slice(0, conversionLimits.foreignMountsMax);
}
