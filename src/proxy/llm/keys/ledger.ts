// The usage that this proxy has counted and the cluster has not stored yet.
//
// U1. One report is in flight. It is repeated unchanged until the row `usage/today` lists it, and apply ignores repeats. So usage counts
//     exactly once, even if the agent or the leader fails.
// U2. A key's usage is that row plus what is still here, so daily limits also hold without a leader.

import { modelUsageLimits } from '../../../features/llm/limits.ts';
import type { UsageCounts, UsageEntry, UsageReport } from '../../../features/llm/schema.ts';
import type { Clock } from '../../../lib/clock.ts';
import { randomHex } from '../../../lib/hash.ts';
import { addUsage, dayOf, noUsage, tokensIn } from '../../../model/services/usage-counts.ts';
import type { NetworkTable } from '../../table.ts';
import { keyLimits } from './limits.ts';

export interface LedgerOptions {
  readonly table: NetworkTable;
  readonly clock: Clock;
  /** May lose the report. */
  readonly send: (report: UsageReport) => void;
}

export class UsageLedger {
  readonly #options: LedgerOptions;
  /** By day, key and model; oldest first. */
  readonly #unreported = new Map<string, UsageEntry>();
  #last: UsageReport = { reporter: randomHex(8), sequence: 0, entries: [] };
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(options: LedgerOptions) {
    this.#options = options;
    options.table.onChange(() => {
      const stored = options.table.get('usage', 'today')?.reports[this.#last.reporter];
      if (stored === this.#last.sequence) this.#last = { ...this.#last, entries: [] }; // U1
    });
  }

  add(key: string, model: string, counts: Partial<UsageCounts>): void {
    const day = dayOf(this.#options.clock.wallMs());
    const id = `${day} ${key} ${model}`;
    const sum = addUsage(this.#unreported.get(id)?.counts ?? noUsage, { ...noUsage, ...counts });
    this.#unreported.set(id, { day, key, model, counts: sum });
    if (this.#unreported.size > keyLimits.unreportedMax) this.#take(1);
    if (this.#cancelTimer === undefined && !this.#isClosed) this.#report();
  }

  /** Adds what is still here to the stored usage, so daily limits also hold without a leader (U2). */
  tokensToday(key: string): number {
    const today = dayOf(this.#options.clock.wallMs());
    const row = this.#options.table.get('usage', 'today');
    const stored = row !== undefined && row.day >= today ? row.tokens : [];
    return [...this.#last.entries, ...this.#unreported.values()]
      .filter((entry) => entry.key === key && entry.day === today)
      .reduce((sum, { counts }) => sum + tokensIn(counts), stored.find(([name]) => name === key)?.[1] ?? 0);
  }

  /** Sends a last report. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#report();
  }

  #report(): void {
    this.#cancelTimer = undefined;
    const { reporter, sequence, entries } = this.#last;
    if (entries.length === 0) {
      if (this.#unreported.size === 0) return;
      this.#last = { reporter, sequence: sequence + 1, entries: this.#take(modelUsageLimits.entriesMax) };
    }
    this.#options.send(this.#last);
    if (!this.#isClosed)
      this.#cancelTimer = this.#options.clock.after(keyLimits.reportMs, () => this.#report());
  }

  #take(count: number): UsageEntry[] {
    const taken = [...this.#unreported].slice(0, count);
    for (const [id] of taken) this.#unreported.delete(id);
    return taken.map(([, entry]) => entry);
  }
}
