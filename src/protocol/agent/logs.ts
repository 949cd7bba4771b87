// Log lines on their way from agents to clients: the interface between the API and the dispatcher.

import type { OrionError } from '../../lib/errors.ts';
import { notePrefix } from '../../model/services/output.ts';
import type { LogSelection } from './log-selection.ts';

export interface LogLine {
  /** Index of the replica that wrote it. */
  readonly index: number;
  /** In the logs of jobs: the name of the run. `index` is then that of its task. */
  readonly run?: string;
  /** In the logs of an app: the service, or `job/NAME`. */
  readonly source?: string;
  /** RFC 3339: when the agent read it. */
  readonly time: string;
  readonly line: string;
  /** The line is orion's own: so many lines of the replica were written faster than they could be sent, and went. */
  readonly skipped?: number | undefined;
  /** The line is orion's own: what the replica writes, or wrote, cannot be had. */
  readonly missing?: MissingLog | undefined;
}

interface MissingLog {
  readonly node: string;
  /** RFC 3339: since when the node is not heard of. */
  readonly since: string;
  /** The replica runs on another node by now: what it wrote before is missing. */
  readonly isReplaced: boolean;
}

/** The object that `NAME`, `job/NAME` or `run/NAME` stands for. */
export function logSubjectOf(text: string): {
  readonly kind: 'Service' | 'Job' | 'Run';
  readonly name: string;
} {
  const [, prefix, name = text] = /^(job|run)\/(.*)$/s.exec(text) ?? [];
  return { kind: prefix === undefined ? 'Service' : prefix === 'job' ? 'Job' : 'Run', name };
}

/** The name in `app/NAME`, which stands for all members of that app. */
export const loggedAppOf = (text: string): string | undefined => /^app\/(.*)$/s.exec(text)?.[1];

/** The line in place of a log that its reader may not see. */
export const withheldNote = (what: string): string =>
  `${notePrefix}${what} is withheld: it may contain secrets, and needs the role developer`;

export interface LogRequest {
  /** Or `job/NAME`, `run/NAME` or `app/NAME`. */
  readonly service: string;
  /** Only this replica; undefined = all of them. */
  readonly replica: number | undefined;
  /** Only the replicas of this revision. */
  readonly revision?: number | undefined;
  /** Lines before the end to begin with, of each replica. */
  readonly tail: number;
  /** Go on with new lines, and with replicas that come later, until the reader goes away. */
  readonly follow: boolean;
  /** Earlier runs and replaced replicas in place of what runs now, as far as their nodes keep them. Default false. */
  readonly previous?: boolean | undefined;
  /** The proxies' access log instead of the replicas' output; `index` then identifies the node. Default false. */
  readonly access?: boolean | undefined;
  /** False: the reader gets only logs that are known to have none. */
  readonly maySeeSecrets: boolean;
  /** Only these lines. */
  readonly select?: LogSelection | undefined;
}

export interface LogSink {
  /** Resolves when the reader can take more: no faster than that, lines leave their agents. */
  onLines(lines: readonly LogLine[]): Promise<void>;
  /** The last call. Without an error, everything that was asked for was sent. */
  onEnd(error?: OrionError): void;
}

/** On the leader, where the agents are; anyone else asks the leader. */
export interface LogSource {
  /**
   * Opens a stream; the result closes it. The sink is never called synchronously. Throws NO_LEADER (this peer has
   * no agents) or BUSY (too many streams).
   */
  open(request: LogRequest, sink: LogSink): () => void;
}
