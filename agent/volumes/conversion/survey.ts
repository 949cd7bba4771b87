// Describes directories, files and engine volumes of this node before a conversion. It only reads.
// Owns: the measurements that outlast a request.

import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/model/security/privileges.ts';
import {
  conversionLimits,
  type Finding,
  type SurveyBody,
} from '../../../src/model/volumes/conversion-schema.ts';
import { EngineGone } from '../../../src/platform/engine/engine.ts';
import { bulkTool, quickTool, tryRun } from '../../../src/platform/process/run.ts';
import type { ResultOf } from '../../../src/protocol/agent/declare.ts';
import type { surveyOriginals } from '../../../src/protocol/agent/survey.ts';
import { isOnNetworkFileSystem } from '../../paths/network-file-system.ts';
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
import { canMove, locate, type Surroundings } from './originals.ts';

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
    const containers = measures ? this.#foreignContainers() : Promise.resolve([]);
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
    const { source: original, measures = false, editedSince } = asked;
    try {
      if (original.kind === 'path' && (await isOnNetworkFileSystem(original.path))) return { kind: 'remote' };
      if (original.kind === 'path' && isSpecial(original.path)) return { kind: 'special' };
      const { source, path } = await locate(original, this.#surroundings);
      const stats = fs.statSync(path);
      const edited = editedSince === undefined ? undefined : await editIn(path, editedSince);
      const found: Finding = {
        ...(stats.isFile() ? { kind: 'file' } : { kind: 'directory', isEmpty: isEmpty(path) }),
        ...(edited !== undefined && { edited }),
      };
      if (!measures) return found;
      const bytes = stats.isFile() ? stats.size : await this.#bytesOf(path);
      const { root } = this.#volumes.place;
      const site = fs.existsSync(root) ? root : this.#surroundings.agentDirectory;
      return {
        ...found,
        ...(bytes !== undefined && { bytes }),
        canMove: original.kind === 'path' && stats.isDirectory() && canMove(path, site),
        foreignMounts: foreignMountsOf(await containers, source, path),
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

function isSpecial(path: string): boolean {
  const stats = resolved(path) === undefined ? undefined : fs.statSync(path);
  return stats !== undefined && !stats.isFile() && !stats.isDirectory();
}

/** The first file that has changed since `time`, or else the first directory. A large tree is searched only in part. */
async function editIn(path: string, time: string): Promise<string | undefined> {
  for (const type of ['f', 'd']) {
    const command = ['find', path, '-xdev', '-type', type, '-newerct', time, '-print0', '-quit'];
    const { stdout } = await tryRun(command, { ...quickTool, timeoutMs: waitMs }).catch(() => ({
      stdout: '',
    }));
    if (stdout !== '') return stdout.slice(0, -1);
  }
  return undefined;
}

function foreignMountsOf(
  containers: readonly ListedContainer[],
  source: ImportSource,
  path: string,
): NonNullable<Finding['foreignMounts']> {
  const all = containers.flatMap(({ Names, State, Labels, Mounts }) =>
    (Mounts ?? []).flatMap(({ Name, Source = '', RW }) => {
      const mounted = Source.startsWith('/') ? (resolved(Source) ?? Source) : undefined;
      const isWithinIt =
        (source.kind === 'docker' && (Name === source.volume || Source === source.volume)) ||
        (mounted !== undefined && isWithin(mounted, [path]));
      const isAbove = source.kind === 'path' && mounted !== undefined && isWithin(path, [mounted]);
      if (!isWithinIt && !isAbove) return [];
      const project = Labels?.['com.docker.compose.project'];
      return {
        container: Names[0]?.replace(/^\//, '') ?? '',
        ...(project !== undefined && { project }),
        isRunning: State === 'running' || State === 'paused' || State === 'restarting',
        isWritable: RW !== false,
        ...(!isWithinIt && { parent: Source }),
      };
    }),
  );
  return all
    .toSorted((a, b) => Number(b.isRunning) - Number(a.isRunning))
    .slice(0, conversionLimits.foreignMountsMax);
}
