// Turns the errors of exporters into events. A lasting error causes one event, so a dead receiver does not keep the disks busy.
// A busy leader drops events, so a warning that is missing from the state is repeated.

import type { Event } from '../../model/objects.ts';
import type { ExportReport } from './feed.ts';
import { otelLimits } from './limits.ts';

type ExportEvent = Pick<Event['spec'], 'type' | 'reason' | 'message'>;

/** Omits the receiver's own text, which may hold a time or a request id. */
const causeOf = (warning: string): string => warning.split(': ', 2).join();

export class ExportEvents {
  readonly #hasEvent: (message: string) => boolean;
  /** By exporter and signal. `warning` is absent once the export has resumed. */
  readonly #failures = new Map<string, { readonly warning?: string; readonly checkedMs: number }>();

  constructor(hasEvent: (message: string) => boolean) {
    this.#hasEvent = hasEvent;
  }

  changesIn(reports: readonly ExportReport[], nowMs: number): readonly ExportEvent[] {
    return reports.flatMap(({ exporter, signal, error }): ExportEvent | [] => {
      const key = `${exporter} ${signal}`;
      const { warning, checkedMs = -Infinity } = this.#failures.get(key) ?? {};
      if (error === undefined && warning !== undefined) {
        this.#failures.set(key, { checkedMs });
        return { type: 'Normal', reason: 'ExportResumed', message: `${exporter} exports ${signal} again` };
      }
      if (error === undefined || nowMs - checkedMs < otelLimits.warningEveryMs) return [];
      const message = `${exporter} cannot export ${signal}: ${error}`;
      const isKnown =
        warning !== undefined && causeOf(warning) === causeOf(message) && this.#hasEvent(warning);
      this.#failures.set(key, { warning: isKnown ? warning : message, checkedMs: nowMs });
      return isKnown ? [] : { type: 'Warning', reason: 'ExportFailed', message };
    });
  }
}
