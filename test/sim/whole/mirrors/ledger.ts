// What must hold of the writes to synchronous volumes, whatever the cluster believes.
//
// Y1. A program starts on every acknowledged row. A user's failover gives up only the rows after the time that its event names.
// Y2. Once a program has started in an epoch, no row is acknowledged in an earlier one.
// Y3. A mirror has flushed every acknowledged row while the log calls it current, and when it is promoted.

import type { Volume } from '../../../../src/model/objects.ts';
import type { VolumeEpoch } from '../../../../src/model/services/volume-schema.ts';
import { currentMirrorOf } from '../../../../src/model/volumes/mirrors.ts';
import type { RowChange } from '../../../../src/server/state/view.ts';
import { Violation } from '../../observation.ts';

/** A late report makes a copy seem newer. */
const slackMs = { mirror: 0, copy: 6_000 };

interface Truth {
  volume: Volume;
  rows: { readonly row: number; readonly wallMs: number }[];
  /** The last epoch in which a program has started, and the last that a user has given up. */
  readonly epochs: { started: number; givenUp: number };
}

interface LedgerOptions {
  readonly wallMs: () => number;
  readonly flushedOn: (node: string, uid: string) => readonly number[];
  readonly count: (what: string) => void;
}

/** Its methods throw a {@link Violation}. */
export class SyncLedger {
  /** The user has asked for a failover. */
  hasConsent = false;
  readonly #options: LedgerOptions;
  /** By uid. */
  readonly #truths = new Map<string, Truth>();
  #index = 0;
  #row = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** As of the latest entry that any peer has applied. */
  get volumes(): readonly Volume[] {
    return [...this.#truths.values()].map(({ volume }) => volume);
  }

  nextRow(): number {
    return ++this.#row;
  }

  hasRowsAfter(row: number): boolean {
    return [...this.#truths.values()].every(({ rows }) => (rows.at(-1)?.row ?? 0) > row);
  }

  changed(index: number, changes: readonly RowChange[]): void {
    if (index <= this.#index) return;
    this.#index = index;
    const events = changes.flatMap(({ after }) => (after?.kind === 'Event' ? after.spec : []));
    for (const { after: volume } of changes) {
      if (volume?.kind !== 'Volume' || volume.status.phase !== 'ready') continue;
      const { uid } = volume.metadata;
      const truth = this.#truths.get(uid) ?? {
        volume,
        rows: [],
        epochs: { started: 0, givenUp: 0 },
      };
      this.#truths.set(uid, truth);
      const failover = events.find(
        ({ reason, regarding }) => reason === 'VolumeFailedOver' && regarding.uid === uid,
      );
      if (volume.status.epoch > truth.volume.status.epoch) this.#onEpoch(truth, volume, failover?.message);
      truth.volume = volume;
      this.#checkMirror(truth, currentMirrorOf(volume), 'stale mirror');
    }
  }

  started(node: string, { uid, epoch }: VolumeEpoch, rows: readonly number[]): void {
    const truth = this.#truths.get(uid);
    if (truth === undefined || epoch < truth.epochs.started || epoch <= truth.epochs.givenUp) return;
    truth.epochs.started = epoch;
    assertHasAll(rows, truth, `lost rows: the program on ${node}`); // Y1
  }

  acknowledged(node: string, { name, uid, epoch }: VolumeEpoch, row: number): void {
    const truth = this.#truths.get(uid);
    if (truth === undefined) return;
    const { started, givenUp } = truth.epochs;
    if (epoch < started)
      throw new Violation(`two writers: ${node} writes ${name} in epoch ${epoch}, not ${started}`); // Y2
    this.#options.count('rows');
    if (epoch <= givenUp) return;
    truth.rows.push({ row, wallMs: this.#options.wallMs() });
    this.#checkMirror(truth, currentMirrorOf(truth.volume), 'stale mirror');
  }

  #onEpoch(truth: Truth, { status: { node, origin } }: Volume, failover: string | undefined): void {
    const [, time] = /on request: .* writes after (\S+) are lost/.exec(failover ?? '') ?? [];
    const source = origin?.kind === 'mirror' ? 'mirror' : 'copy';
    const cause = time === undefined ? 'failover' : "user's failover";
    this.#options.count(`new epoch: ${failover === undefined ? 'move' : cause} to a ${source}`);
    if (time === undefined)
      return this.#checkMirror(truth, source === 'mirror' ? node : undefined, 'stale promotion');
    if (!this.hasConsent) throw new Violation(`stale promotion: no user has chosen the ${source} on ${node}`);
    truth.rows = truth.rows.filter(({ wallMs }) => wallMs < Date.parse(time) - slackMs[source]);
    truth.epochs.givenUp = truth.volume.status.epoch;
  }

  /** The mirror must have flushed every acknowledged row (Y3). */
  #checkMirror(truth: Truth, node: string | undefined, what: string): void {
    if (node !== undefined)
      assertHasAll(this.#options.flushedOn(node, truth.volume.metadata.uid), truth, `${what}: ${node}`);
  }
}

/** Both lists ascend. */
function assertHasAll(rows: readonly number[], truth: Truth, what: string): void {
  let at = 0;
  for (const { row } of truth.rows) {
    at = rows.indexOf(row, at);
    if (at < 0) throw new Violation(`${what} lacks row ${row} of ${truth.volume.metadata.name}`);
  }
}
