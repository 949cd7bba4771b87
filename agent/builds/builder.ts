// Carries out the leader's build orders. Owns the queue of builds, their output and their results.
//
// B1. Previews have a lane of their own. Each lane runs one build at a time, and the cache is pruned only while both are idle.
// B2. A build outlives a change of leader. It ends when the leader drops it, or no leader has polled it for a while.

import { mkdirSync } from 'node:fs';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { lastLinesHeading } from '../../src/model/services/replica.ts';
import {
  buildFailureCharsMax,
  type BuildOrder,
  type BuildReport,
  type BuildStart,
  type BuildState,
} from '../../src/protocol/agent/builds.ts';
import { withinFreeSpace } from '../sources/disk-space.ts';
import { buildImage, type BuildTools, type Lane } from './image-build.ts';
import { LayerCache } from './layer-cache.ts';
import { buildLimits } from './limits.ts';

export interface BuilderOptions extends BuildTools {
  readonly nodeId: string;
  readonly log: Log;
}

interface Build {
  readonly lane: Lane;
  state: BuildState;
  /** Not yet reported. */
  output: string;
  readonly cancel: AbortController;
  /** Ends the build if no leader polls it (B2). */
  readonly orphaned: NodeJS.Timeout;
}

export class Builder {
  readonly #options: BuilderOptions;
  readonly #cache: LayerCache;
  /** By the name of the image. */
  readonly #builds = new Map<string, Build>();
  readonly #pruning: NodeJS.Timeout;
  /** Each resolves when the builds of its lane have ended. */
  readonly #queues: Record<Lane, Promise<void>> = { build: Promise.resolve(), preview: Promise.resolve() };
  #unfinished = 0;
  #pruned = Promise.resolve();

  constructor(options: BuilderOptions) {
    this.#options = options;
    this.#cache = new LayerCache(options.engine, options.directory);
    this.#pruning = setInterval(() => this.#prune(), buildLimits.pruneMs).unref();
  }

  onOrder(image: string, order: BuildOrder): BuildReport {
    if (order.kind === 'drop') this.#drop(image);
    if (order.kind === 'start' && !this.#builds.has(image)) this.#start(image, order);
    const build = this.#builds.get(image);
    if (build === undefined) {
      const cachedAtMs = order.kind === 'poll' ? this.#cache.builtAtMs(order.service) : 0;
      const queued = order.kind === 'drop' ? 0 : this.#runningIn(laneOf(order));
      return { state: { kind: 'absent', cachedAtMs, queued }, output: '' };
    }
    const { state, output } = build;
    build.output = '';
    build.orphaned.refresh();
    return { state, output };
  }

  /** Cancels all builds, and resolves when they have ended. */
  async close(): Promise<void> {
    clearInterval(this.#pruning);
    for (const image of this.#builds.keys()) this.#drop(image);
    await Promise.all(Object.values(this.#queues));
    await this.#pruned;
  }

  #runningIn(lane: Lane): number {
    return [...this.#builds.values()].filter((one) => one.lane === lane && one.state.kind === 'running')
      .length;
  }

  #start(image: string, start: BuildStart): void {
    const lane = laneOf(start);
    const build: Build = {
      lane,
      state: { kind: 'running' },
      output: '',
      cancel: new AbortController(),
      orphaned: setTimeout(() => this.#drop(image), buildLimits.orphanMs).unref(),
    };
    if (this.#runningIn(lane) > 0)
      write(build, `[orion] waiting for other builds on ${this.#options.nodeId}`);
    this.#builds.set(image, build);
    this.#unfinished += 1;
    this.#queues[lane] = Promise.all([this.#queues[lane], this.#pruned])
      .then(() => this.#run(build, start))
      .finally(() => {
        this.#unfinished -= 1;
        this.#prune();
      });
  }

  #drop(image: string): void {
    const build = this.#builds.get(image);
    clearTimeout(build?.orphaned);
    build?.cancel.abort();
    this.#builds.delete(image);
  }

  #prune(): void {
    if (this.#unfinished > 0) return;
    this.#pruned = this.#pruned
      .then(() => this.#cache.prune())
      .catch((error: unknown) =>
        this.#options.log({ error: messageOf(error) }, 'failed to prune the build cache'),
      );
  }

  async #run(build: Build, { assigned, pushed, isPrivileged }: BuildStart): Promise<void> {
    if (build.cancel.signal.aborted) return;
    const { directory, nodeId } = this.#options;
    const startMs = performance.now();
    const timeout = AbortSignal.timeout(buildLimits.buildMs);
    const lastLines: string[] = [];
    const onLine = (line: string): void => {
      if (lastLines.push(line) > buildLimits.lastLinesMax) lastLines.shift();
      write(build, line);
    };
    write(build, `[orion] building ${assigned.workload.dockerfile?.file} on ${nodeId}`);
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const bounds = {
        directory,
        signal: AbortSignal.any([build.cancel.signal, timeout]),
        problem: new Error('its disk is full'),
      };
      const image = await withinFreeSpace(bounds, (signal) =>
        buildImage({
          ...this.#options,
          cache: this.#cache,
          lane: build.lane,
          assigned,
          pushed,
          isPrivileged,
          onLine,
          signal,
        }),
      );
      write(build, `[orion] built the image in ${((performance.now() - startMs) / 1_000).toFixed(1)} s`);
      build.state = { kind: 'built', image };
    } catch (error) {
      const cause = timeout.aborted
        ? `it took longer than ${buildLimits.buildMs / 60_000} minutes`
        : messageOf(error);
      const summary = `the build failed on ${nodeId}: ${cause.slice(-buildFailureCharsMax / 4)}`;
      const tail = lastLines.join('\n').slice(-buildFailureCharsMax / 2);
      write(build, `[orion] ${summary}`);
      build.state = {
        kind: 'failed',
        message: tail === '' ? summary : summary + lastLinesHeading + tail,
        isFaultOfNode: !timeout.aborted && !isOrionError(error, 'INVALID', 'MALFORMED', 'TOO_LARGE'),
      };
    }
  }
}

const laneOf = ({ isPreview }: Pick<BuildStart, 'isPreview'>): Lane => (isPreview ? 'preview' : 'build');

function write(build: Build, line: string): void {
  build.output += `${line}\n`;
  if (build.output.length > buildLimits.outputCharsMax)
    build.output = `[orion] some output was dropped\n${build.output.slice(-buildLimits.outputCharsMax / 2)}`;
}
