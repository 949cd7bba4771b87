// The last output of a service for the assistant, with its secrets masked.
//
// The secrets of a replica are deleted with it, so its log can no longer be masked. The last report that quoted its output is kept
// instead, which explains a failed run or a reverted rollout.

import { assistantLimits } from '../../src/features/assistant/limits.ts';
import { withoutEscapes } from '../../src/lib/escapes.ts';
import { lastLinesHeading } from '../../src/model/services/replica.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { MaskedLog, MaskedLogRequest } from '../../src/protocol/agent/masked-logs.ts';
import { mask } from './mask.ts';
import type { Masking } from './masking.ts';
import { hiddenValuesOf } from './plain-values.ts';

interface MaskedLogsOptions {
  readonly assigned: () => readonly Assigned[];
  readonly lastLines: (assignmentId: string, count: number) => readonly string[];
  readonly masking: Pick<Masking, 'output'>;
}

/** The input of an attempt may have the secrets of another job, which this agent cannot mask. */
const hasInput = ({ workload }: Assigned): boolean => workload.run?.input !== undefined;

export class MaskedLogs {
  readonly #options: MaskedLogsOptions;
  /** By service, oldest first. */
  readonly #reports = new Map<string, MaskedLog>();
  #reading = 0;

  constructor(options: MaskedLogsOptions) {
    this.#options = options;
  }

  /** `text` is already masked. */
  onReport(assigned: Assigned, text: string | undefined): void {
    if (!text?.includes(lastLinesHeading)) return;
    const { service, index, revision } = assigned;
    const log = { index, revision, reportedAt: new Date().toISOString(), text };
    this.#reports.delete(service);
    this.#reports.set(service, log);
    const [oldest = ''] = this.#reports.keys();
    if (this.#reports.size > assistantLimits.reportsMax) this.#reports.delete(oldest);
  }

  /** Never rejects. */
  async read({ service, lines, withoutSecrets }: MaskedLogRequest): Promise<MaskedLog[]> {
    const report = withoutSecrets ? undefined : this.#reports.get(service);
    const isReported = ({ index }: Assigned): number => Number(index === report?.index);
    const replicas = this.#options
      .assigned()
      .filter((one) => one.service === service && lines > 0)
      .filter((one) => !withoutSecrets || (hiddenValuesOf(one.workload) !== undefined && !hasInput(one)))
      .toSorted((a, b) => b.revision - a.revision || isReported(b) - isReported(a))
      .slice(0, assistantLimits.logReplicasPerNodeMax);
    const logs = await Promise.all(
      replicas.map(async (one) => ({
        index: one.index,
        revision: one.revision,
        text: await this.#tail(one, lines, withoutSecrets && hiddenValuesOf(one.workload)),
      })),
    );
    if (report === undefined) return logs;
    const [, quote = ''] = withoutEscapes(report.text).split(lastLinesHeading);
    return logs.some(({ text }) => text.includes(quote)) ? logs : [report, ...logs];
  }

  async #tail(assigned: Assigned, count: number, hidden: readonly string[] = []): Promise<string> {
    // Status reports wait in the same queue for masking.
    if (this.#reading >= assistantLimits.maskedLogsMax) return '(withheld, because the agent is busy)';
    this.#reading += 1;
    try {
      // Colours could split a secret. M3 of mask.ts finds one that a cut has split.
      const text = this.#options
        .lastLines(assigned.assignmentId, count)
        .map((line) => withoutEscapes(line).slice(0, 2 * assistantLimits.lineCharsMax))
        .join('\n');
      const values = hidden.map((value) => Buffer.from(value));
      return await this.#options.masking.output(
        mask(text.slice(-assistantLimits.logCharsMax), values),
        assigned,
      );
    } catch {
      return '(the log cannot be read)';
    } finally {
      this.#reading -= 1;
    }
  }
}
