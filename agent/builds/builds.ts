// The agent's part in Dockerfile builds: its replicas wait for their image, and it loads the builder when that is needed.

import { appendFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { until } from '../../src/lib/until.ts';
import {
  type BuildOrder,
  type BuildProgress,
  type BuildReport,
  orderBuild,
} from '../../src/protocol/agent/builds.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { Logs } from '../logs/logs.ts';
import type { ModuleHost } from '../module.ts';
import { failureIf, type Launch, type ReplicaStep } from '../replicas/step.ts';
import type { Builder, BuilderOptions } from './builder.ts';

const awaited = 'its image to be built';

export class Builds implements Lifecycle {
  readonly #options: BuilderOptions;
  readonly #logs: Logs;
  readonly #waiting = new Map<string, Launch>();
  /** What each replica has last reported to be in the way of its build. */
  readonly #obstacles = new WeakMap<Launch, string | undefined>();
  #builder: Promise<Builder> | undefined;

  /** The leader adds the image, or the failure of its build, to the assignment. */
  readonly step: ReplicaStep = {
    name: 'build',
    run: async (launch) => {
      if (launch.latest().workload.dockerfile === undefined) return undefined;
      await launch.waitFor(awaited, this.#wait(launch));
      launch.replica = { ...launch.replica, assigned: launch.latest() };
      const { storedImage, buildFailure } = launch.latest();
      return storedImage === undefined ? failureIf('BUILD_FAILED', buildFailure) : undefined;
    },
  };

  constructor(host: ModuleHost) {
    const { serve, on, agentId, nodeId, runtimes, archives, secrets, logs, log } = host;
    const directory = join(host.directory, 'builds');
    this.#options = { directory, agentId, nodeId, engine: runtimes.container.engine, archives, secrets, log };
    this.#logs = logs;
    serve(orderBuild, ({ image, order }) => this.#onOrder(image, order));
    on('build.progress', (message) => this.#onProgress(message));
    // The cache of earlier builds has to expire. The next order reports an error.
    if (existsSync(directory)) this.#load().catch(() => {});
  }

  async #onOrder(image: string, order: BuildOrder): Promise<BuildReport> {
    try {
      return (await this.#load()).onOrder(image, order);
    } catch (error) {
      const message = `${this.#options.nodeId} cannot build: ${messageOf(error).slice(0, 1_000)}`;
      return { state: { kind: 'failed', message, isFaultOfNode: true }, output: '' };
    }
  }

  #onProgress({ assignmentId, output, obstacle }: BuildProgress): void {
    const launch = this.#waiting.get(assignmentId);
    if (launch !== undefined && obstacle !== this.#obstacles.get(launch)) {
      this.#obstacles.set(launch, obstacle);
      launch.onProgress(obstacle === undefined ? awaited : `${awaited}: ${obstacle}`);
    } else if (obstacle === undefined) launch?.onProgress();
    const file = this.#logs.get(assignmentId);
    try {
      if (file !== undefined && output !== '') appendFileSync(file.path, output, { mode: 0o600 });
    } catch (error) {
      this.#options.log(
        { assignment: assignmentId, error: messageOf(error) },
        'cannot log the output of a build',
      );
    }
  }

  close(): void {
    this.#builder?.then((builder) => builder.close()).catch(() => {});
  }

  #load(): Promise<Builder> {
    return (this.#builder ??= import('./builder.ts').then((loaded) => new loaded.Builder(this.#options)));
  }

  async #wait(launch: Launch): Promise<void> {
    const { latest, isWanted } = launch;
    this.#waiting.set(latest().assignmentId, launch);
    await until(() => !isWanted() || (latest().storedImage ?? latest().buildFailure) !== undefined);
    this.#waiting.delete(latest().assignmentId);
  }
}
