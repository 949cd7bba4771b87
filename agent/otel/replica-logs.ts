// Reads the new lines of all replicas as log records. The logs take turns within a time budget, so a flood delays neither the agent
// nor the lines of other replicas.
//
// `service.instance.id` and `orion.replica.index` name the replica, `service.version` is the revision of a service, and
// `orion.job.attempt` the attempt of a job.

import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { jobNameOf } from '../../src/model/jobs/jobs.ts';
import { type Attributes, encodeLog, encodeResource } from '../../src/platform/otlp/encoding.ts';
import type { Exporter } from '../../src/platform/otlp/exporter.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { levelOf } from '../../src/protocol/agent/log-level.ts';
import { agentLimits } from '../limits.ts';
import type { LogFile, TimedLine } from '../logs/file.ts';
import type { Logs } from '../logs/logs.ts';
import { LogReader } from '../logs/reader.ts';
import type { Masking } from '../secrets/masking.ts';
import { needsMasking } from '../secrets/plain-values.ts';
import { MaskingQueue } from './masking-queue.ts';

export interface ReplicaLogsOptions {
  readonly logs: Logs;
  readonly assigned: () => readonly Assigned[];
  readonly masking: Pick<Masking, 'lines'>;
  readonly exporter: Pick<Exporter, 'add' | 'countDropped' | 'isBehind'>;
  /** Earlier lines are not exported. */
  readonly sinceMs: number;
  readonly node: () => Attributes;
  readonly isExcluded: (name: string) => boolean;
  readonly log: Log;
}

interface Source {
  readonly file: LogFile;
  /** Undefined after a read error. */
  reader: LogReader | undefined;
  readonly resource: string;
  /** Its replica, with the newest secrets. Undefined if it has nothing to mask. */
  masked: Assigned | undefined;
}

const turnLines = 100;
/** An unterminated line is exported after this long without further output. */
const quietMs = 5_000;
/** Every exported record has this attribute, so a line that contains it comes from a receiver that prints its input. */
export const sourceAttribute = 'orion.log.source';

export class ReplicaLogs {
  readonly #options: ReplicaLogsOptions;
  /** By assignment, in the order of their turns. */
  readonly #sources = new Map<string, Source>();
  readonly #unmasked: MaskingQueue;
  /** New sources start here. */
  #sinceMs: number;

  constructor(options: ReplicaLogsOptions) {
    this.#options = options;
    this.#sinceMs = options.sinceMs;
    this.#unmasked = new MaskingQueue(options.masking);
  }

  /** Call before a replica is removed, because it may not have lived until a `pump`. Its log is then read to the end. */
  follow(assigned: Assigned): void {
    const { assignmentId, service, index, revision } = assigned;
    const { logs, node, isExcluded } = this.#options;
    const job = jobNameOf(service);
    if (isExcluded(job ?? service)) return void this.#sources.delete(assignmentId);
    const file = logs.get(assignmentId);
    const known = this.#sources.get(assignmentId);
    if (known?.masked !== undefined) known.masked = assigned;
    if (file === undefined || known !== undefined) return;
    const resource = encodeResource({
      ...node(),
      'service.name': job ?? service,
      'service.instance.id': assignmentId,
      'service.version': job === undefined ? String(revision) : undefined,
      'orion.job.attempt': job === undefined ? undefined : revision,
      'orion.replica.index': index,
    });
    const start = { tail: Infinity, select: { since: this.#sinceMs } };
    const reader = this.#attempt(assignmentId, () => new LogReader(file, start));
    this.#sources.set(assignmentId, {
      file,
      reader,
      resource,
      masked: needsMasking(assigned) ? assigned : undefined,
    });
  }

  /** Call after the logs have been polled. */
  pump(): void {
    const { assigned, exporter, logs } = this.#options;
    for (const one of assigned()) this.follow(one);
    this.#sinceMs = Date.now();
    const endMs = performance.now() + agentLimits.logTurnMs;
    for (const [id, source] of this.#sources) {
      if (exporter.isBehind) return;
      if (source.masked !== undefined && this.#unmasked.isFull) continue;
      const isRemoved = logs.get(id) !== source.file;
      const hasRead = this.#attempt(id, () => this.#read(source, isRemoved));
      if (hasRead === undefined) source.reader = undefined;
      if (hasRead === true || isRemoved) this.#sources.delete(id);
      if (hasRead !== true) continue;
      this.#sources.set(id, source); // The loop reaches it again after the others.
      if (performance.now() > endMs) return;
    }
  }

  #read({ file, reader, resource, masked }: Source, isRemoved: boolean): boolean {
    if (reader === undefined) return false;
    const { exporter } = this.#options;
    const withRest = isRemoved || file.endAt(Date.now() - quietMs) === file.end;
    const { lines, skipped } = reader.next({ linesMax: turnLines, withRest });
    exporter.countDropped(skipped);
    for (const line of lines) {
      const add = (text: string | undefined): void =>
        text === undefined || text.includes(sourceAttribute)
          ? exporter.countDropped(1)
          : exporter.add({ resource, json: recordOf({ ...line, text }) });
      if (masked === undefined) add(line.text);
      else this.#unmasked.add({ assigned: masked, text: line.text, onMasked: add });
    }
    return lines.length > 0;
  }

  #attempt<T>(assignment: string, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      this.#options.log({ assignment, error: messageOf(error) }, 'cannot export the log of a replica');
      return undefined;
    }
  }
}

/** The fields that instrumented loggers add, in JSON or logfmt. */
const traceIdPattern = /\btrace[_.]?id"?[:=] ?"?(?!0{32})([\da-f]{32})\b/i;
const spanIdPattern = /\bspan[_.]?id"?[:=] ?"?(?!0{16})([\da-f]{16})\b/i;

function recordOf({ text, timeMs }: TimedLine): string {
  const traceId = traceIdPattern.exec(text)?.[1]?.toLowerCase();
  const spanId = traceId && spanIdPattern.exec(text)?.[1]?.toLowerCase();
  const attributes = { [sourceAttribute]: 'replica' };
  return encodeLog({ timeMs, body: text, level: levelOf(text), attributes, traceId, spanId });
}
