// Sends the state of this node's volumes to the leader. The reconciler calls `report` after each update;
// unchanged states are dropped.
//
// R1. A change of only times, sizes or progress waits until `intervalMs` after the last report. Any other
//     change is sent at once, because it may end a downtime.

import type { VolumeState } from '../../../src/protocol/agent/volume-orders.ts';

const intervalMs = 1_000;
/** The limits of the message's schema. */
const listMax = 4_096;
const messageCharsMax = 4_096;
const activityCharsMax = 200;

const statFields = new Set([
  'time',
  'uptimeMs',
  'sizeBytes',
  'usedPercent',
  'bytesPerDay',
  'pause',
  'progress',
]);

export class Reporter {
  readonly #send: (state: VolumeState) => void;
  #sent = { text: '', withoutStats: '', atMs: -Infinity };
  #later: NodeJS.Timeout | undefined;

  constructor(send: (state: VolumeState) => void) {
    this.#send = send;
  }

  report(state: VolumeState): void {
    clearTimeout(this.#later);
    const text = JSON.stringify(state);
    if (text === this.#sent.text) return;
    const withoutStats = JSON.stringify(state, (key, value: unknown) =>
      statFields.has(key) ? undefined : value,
    );
    const send = (): void => {
      this.#sent = { text, withoutStats, atMs: performance.now() };
      this.#send(bounded(state));
    };
    const waitMs = this.#sent.atMs + intervalMs - performance.now();
    if (withoutStats !== this.#sent.withoutStats || waitMs <= 0) send();
    else this.#later = setTimeout(send, waitMs); // R1
  }

  /** The session has ended, so the next report is sent whatever it says. */
  reset(): void {
    clearTimeout(this.#later);
    this.#sent = { text: '', withoutStats: '', atMs: -Infinity };
  }
}

/** The leader closes the session of an agent that exceeds a bound. */
const bounded = (state: VolumeState): VolumeState => ({
  ...state,
  kept: state.kept.slice(0, listMax),
  progress: truncated(state.progress, 'activity', activityCharsMax),
  warnings: truncated(state.warnings, 'message', messageCharsMax),
  ...(state.notices !== undefined && { notices: truncated(state.notices, 'message', messageCharsMax) }),
  results: truncated(state.results, 'error', messageCharsMax),
});

/** Bounds a list, and the text in `field` of its items. */
function truncated<Item>(list: readonly Item[], field: keyof Item, charsMax: number): Item[] {
  const shortened = (item: Item): Item => {
    const text = item[field];
    return typeof text === 'string' ? { ...item, [field]: text.slice(0, charsMax) } : item;
  };
  return list.slice(0, listMax).map(shortened);
}
