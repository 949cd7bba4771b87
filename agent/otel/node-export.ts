// Exports the logs of this node's replicas and the requests of its proxy, directly to the receiver.
//
// To avoid a loop, the output and requests of a collector in the cluster are not exported if `endpoint` is its name, route
// or port, and lines that contain `orion.log.source` are dropped as echoes.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { systemClock } from '../../src/lib/clock.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import type { Attributes } from '../../src/platform/otlp/encoding.ts';
import { Exporter, type ExporterOptions } from '../../src/platform/otlp/exporter.ts';
import { post } from '../../src/platform/otlp/receiver.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import type { DeliveredSecret } from '../../src/protocol/agent/agent.ts';
import type { OtelConfig, RequestBatch } from '../../src/protocol/agent/otel.ts';
import { readWhole } from '../files.ts';
import type { ModuleHost } from '../module.ts';
import { ReplicaLogs } from './replica-logs.ts';
import { accessLogOf, spanOf } from './requests.ts';

const reportMs = 5_000;

const itemsSchema = z.array(z.object({ resource: z.string(), json: z.string() }));
const queuesSchema = z.object({ logs: itemsSchema, traces: itemsSchema });

export class NodeExport {
  readonly #host: ModuleHost;
  readonly #queueFile: string;
  readonly #logs: Exporter;
  readonly #traces: Exporter;
  readonly #timer: NodeJS.Timeout;
  #config: OtelConfig;
  #replicas: ReplicaLogs | undefined;

  constructor(host: ModuleHost, config: OtelConfig) {
    this.#host = host;
    this.#config = config;
    this.#queueFile = join(host.directory, 'otel-queue.json');
    const sending = { post: this.#post, clock: systemClock, random: Math.random };
    this.#logs = new Exporter('logs', sending);
    this.#traces = new Exporter('traces', sending);
    const report = (): boolean =>
      host.send({ type: 'otel.stats', stats: [this.#logs.stats, this.#traces.stats] });
    this.#timer = setInterval(report, reportMs).unref();
    this.#restoreQueues();
  }

  /** Undefined while logs are not exported. */
  get replicas(): ReplicaLogs | undefined {
    return this.#replicas;
  }

  configure(config: OtelConfig): void {
    this.#config = config;
    if (!config.selection.logs) this.#replicas = undefined;
    else
      this.#replicas ??= new ReplicaLogs({
        ...this.#host,
        exporter: this.#logs,
        sinceMs: config.sinceMs,
        node: () => this.#node,
        isExcluded: (name) => this.#config.selection.exclude.includes(name),
      });
  }

  onRequests({ requests, dropped }: RequestBatch): void {
    this.#logs.countDropped(dropped.logs);
    this.#traces.countDropped(dropped.traces);
    for (const request of requests) {
      if (this.#config.selection.logs) this.#logs.add(accessLogOf(request, this.#node));
      if (request.trace?.isSampled === true) this.#traces.add(spanOf(request, request.trace, this.#node));
    }
  }

  /** Saves the queues for the next agent, instead of waiting for the receiver. */
  suspend(): void {
    this.#replicas?.pump();
    const queues = this.close();
    if (queues.logs.length + queues.traces.length > 0) replaceFile(this.#queueFile, JSON.stringify(queues));
  }

  /** Returns the unsent items. */
  close(): Readonly<Record<'logs' | 'traces', readonly object[]>> {
    clearInterval(this.#timer);
    return { logs: this.#logs.close(), traces: this.#traces.close() };
  }

  get #node(): Attributes {
    return { 'host.name': this.#host.nodeId, 'orion.cluster.id': this.#host.clusterId() };
  }

  #restoreQueues(): void {
    try {
      const saved = readWhole(this.#queueFile, queuesSchema);
      rmSync(this.#queueFile, { force: true });
      for (const item of saved?.logs ?? []) this.#logs.add(item);
      for (const item of saved?.traces ?? []) this.#traces.add(item);
    } catch (error) {
      this.#host.log({ error: messageOf(error) }, 'cannot read the saved OpenTelemetry queue');
    }
  }

  readonly #post: ExporterOptions['post'] = (...request) => {
    const { endpoint, ca, secret } = this.#config;
    const opened = secret && {
      name: secret.name,
      text: secret.sealed && this.#open(secret.name, secret.sealed),
    };
    return post({ endpoint, ca, secret: opened, lookup: this.#host.lookup }, ...request);
  };

  #open(name: string, sealed: DeliveredSecret): string | undefined {
    const { current } = this.#host.credentials;
    try {
      return current && openSecret(name, sealed, current.box).toString();
    } catch {
      return undefined; // The agent has a new key, and the leader will seal the secret to it.
    }
  }
}
