// A *place* is a directory in which this node stores volumes and copies: the default one, or a named disk
// (src/model/volumes/place-schema.ts). This class checks by its identity (identity.ts) that the directory is
// the right one, and that its disk works. Callers use `obstacle` before a read, and `use` before a write.
//
// P1. A place gets its identity before its first file. One that an earlier release has used gets it at once,
//     and so does a named disk.
// P2. The identity is remembered in the agent's directory and by the cluster, whose record wins. An agent
//     that remembers none creates none before it has the orders of its leader: its whole directory may be an
//     empty mount point.
// P3. Each use reads the identity again. A result lasts only until the next `await`.
// P4. An idle disk is not written to. A test write follows only a sign of trouble.
// P5. A place on a pool counts as missing while a branch with some of its files is missing. Otherwise, it
//     would look as if a service had deleted those files.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Place as PlaceReport } from '../../../src/model/volumes/place-schema.ts';
import { placeText } from '../../../src/model/volumes/places.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { findGap, findPoolWarning, partsOf } from '../../file-systems/branch-marks.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { callApart } from '../../shares/apart.ts';
import { hangs, silenceOf } from '../../shares/shares.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { isDiskMissing } from '../paths.ts';
import { type DiskFailure, findFailure, testWrite } from './disk-errors.ts';
import type { PlaceGuard } from './guard.ts';
import { createIdentity, findIdentity, type Found, identityFileOf } from './identity.ts';
import { giveUpBranches } from './lost-branches.ts';

/** The least time between two test writes (P4). */
const probeMs = 5_000;

/** `places.json` in the agent's directory: the identity of each place, by its name. */
const memorySchema = z.object({ format: z.literal(1), ids: z.record(z.string(), z.string()) });

export interface PlaceOptions {
  readonly name: string;
  readonly root: string;
  readonly agentDirectory: string;
  /** A leader that records places has yet to send its first orders (P2). */
  readonly awaitsOrders: () => boolean;
  /** Of a named disk: why its directory must not be used. `isNew`: it would be taken as it is. */
  readonly refusal?: (isNew: boolean) => string | undefined;
}

export type PlaceState =
  /** `stamp` is absent until it has an identity. */
  | {
      readonly kind: 'present';
      readonly stamp: string | undefined;
      readonly failure: DiskFailure | undefined;
    }
  | { readonly kind: 'missing' | 'failing'; readonly message: string };

export class Place implements PlaceGuard {
  readonly root: string;
  readonly #options: PlaceOptions;
  readonly #memoryFile: string;
  #id: string | undefined;
  #savedId: string | undefined;
  /** A user has accepted the loss of `#id`. */
  #isGivenUp = false;
  /** The cached state, which lasts only until the next `await` (P3). */
  #state: PlaceState | undefined;
  #probe: { isDue: boolean; atMs: number; failure?: DiskFailure | undefined } = {
    isDue: false,
    atMs: -Infinity,
  };

  constructor(options: PlaceOptions) {
    this.root = options.root;
    this.#options = options;
    this.#memoryFile = join(options.agentDirectory, 'places.json');
    this.#id = this.#savedId = this.#remembered()[options.name];
  }

  /** Whether the agent remembers no identity, and must wait for orders before it creates one (P2). */
  get isUndecided(): boolean {
    return this.state().kind === 'present' && this.#id === undefined && this.#options.awaitsOrders();
  }

  /** Adopts the identity that the cluster has recorded (P2). */
  onOrders(places: VolumeOrders['places'] = []): void {
    const record = places.find(({ name }) => name === this.#options.name);
    if (record !== undefined) this.#id = record.isGivenUp ? (this.#id ?? record.id) : record.id;
    this.#isGivenUp = record?.isGivenUp === true && record.id === this.#id;
    this.#state = undefined;
  }

  /** Removes the remembered identity, because this is no longer a place of this node. */
  forget(): void {
    this.#id = undefined;
    this.#save();
  }

  state(): PlaceState {
    if (this.#state === undefined) queueMicrotask(() => (this.#state = undefined)); // P3
    return (this.#state ??= this.#readState());
  }

  hangs(): boolean {
    return hangs(this.root);
  }

  get problem(): PlaceReport['problem'] {
    const state = this.state();
    if (state.kind !== 'present') return state;
    return state.failure && { kind: 'failing', message: state.failure.message };
  }

  /** For the volumes that have data there. */
  get warning(): string | undefined {
    const text =
      this.state().kind === 'present' ? unlessUnreadable(() => findPoolWarning(this.root)) : undefined;
    return text && `the pool of ${this.root} ${text}`;
  }

  report(): PlaceReport {
    const { problem } = this;
    const id = this.#id;
    return { name: this.#options.name, ...(id !== undefined && { id }), ...(problem && { problem }) };
  }

  obstacle(): string | undefined {
    const state = this.state();
    if (state.kind !== 'present')
      return `the ${placeText(this.#options.name)} is ${state.kind}: ${state.message}`;
    return this.isUndecided ? 'the leader has yet to confirm the disk for volumes' : undefined;
  }

  /** Throws the obstacle, if any. A place gets its identity here, before its first file (P1). */
  use(): void {
    const obstacle = this.obstacle();
    if (obstacle !== undefined) throw new Error(obstacle);
    // With data but no identity, the disk is full or read-only. It must still be possible to free it, or to leave it.
    if (this.#id !== undefined || hasData(this.root)) return;
    createIdentity(this.root);
    this.#state = this.#readState();
  }

  /** Like {@link use}, for a copier. Returns the stamp that it must find. */
  lend(): string | undefined {
    this.use();
    const state = this.state();
    return state.kind === 'present' ? state.stamp : undefined;
  }

  /** Schedules a test write, because a replica or a copy has failed (P4). */
  suspect(): void {
    this.#probe.isDue = true;
  }

  /** Makes a test write if one is due (P4). After a failure, it repeats them until one succeeds. */
  async maybeProbe(): Promise<void> {
    const { isDue, atMs, failure } = this.#probe;
    if ((!isDue && failure === undefined) || performance.now() - atMs < probeMs) return;
    if (this.#id === undefined || this.obstacle() !== undefined) return;
    const probe = (this.#probe = { ...this.#probe, isDue: false, atMs: performance.now() });
    probe.failure = await callApart([this.root], 'testWrite', testWrite, this.root);
  }

  #readState(): PlaceState {
    const { root } = this;
    if (this.hangs()) return { kind: 'failing', message: silenceOf(root) };
    const refusal = this.#options.refusal?.(this.#id === undefined || this.#isGivenUp);
    if (refusal !== undefined) return { kind: 'missing', message: refusal };
    const found = this.#adopt(findIdentity(root));
    this.#save();
    // P5. The pool may show the identity on a branch that was given up. By that one, the good branches would be the outdated ones.
    if (found.gap !== undefined) return { kind: 'missing', message: findGap(root, this.#id) ?? found.gap };
    if (found.kind === 'unreadable') return { kind: 'failing', message: found.failure.message };
    const stamp = found.kind === 'identified' && found.id === this.#id ? found.stamp : undefined;
    if (stamp === undefined && (this.#id !== undefined || isDiskMissing(root))) {
      delete this.#probe.failure;
      return { kind: 'missing', message: missingReasonOf(root, found) };
    }
    if (stamp === undefined && this.#options.refusal !== undefined)
      return this.#options.awaitsOrders()
        ? { kind: 'missing', message: missingReasonOf(root, found) }
        : { kind: 'failing', message: `the agent cannot write to ${root}` };
    // A disk that the kernel calls read-only needs no test write.
    if (this.#probe.failure?.isReadable === true) delete this.#probe.failure;
    return {
      kind: 'present',
      stamp,
      failure: findFailureInParts(root) ?? this.#probe.failure,
    };
  }

  /** Accepts the directory as it is, unless the place must have a certain identity (P1). */
  #adopt(found: Found): Found {
    if (this.#id !== undefined && !this.#isGivenUp) return found;
    let adopted = found;
    if (found.gap !== undefined && this.#isGivenUp) {
      // The next read of the state tries again.
      unlessUnreadable(() => giveUpBranches(this.root, found.kind === 'identified' ? found.id : undefined));
      adopted = findIdentity(this.root);
      if (adopted.gap !== undefined) return adopted;
    }
    const isDue = this.#options.refusal !== undefined && !this.#options.awaitsOrders();
    if (
      adopted.kind === 'anonymous' &&
      adopted.gap === undefined &&
      (isDue || this.#isGivenUp || hasData(this.root))
    ) {
      unlessUnreadable(() => createIdentity(this.root)); // The next read of the state tries again.
      adopted = findIdentity(this.root);
    }
    if (adopted.kind === 'identified') [this.#id, this.#isGivenUp] = [adopted.id, false];
    return adopted;
  }

  /** The next read of the state tries again after a failure. */
  #save(): void {
    if (this.#id === this.#savedId) return;
    unlessUnreadable(() => {
      const ids = { ...this.#remembered(), [this.#options.name]: this.#id };
      writeWhole(this.#memoryFile, { format: 1, ids });
      this.#savedId = this.#id;
    });
  }

  #remembered(): Readonly<Record<string, string>> {
    return unlessUnreadable(() => readWhole(this.#memoryFile, memorySchema))?.ids ?? {};
  }
}

/** A pool stays writable if only one of its branches turns read-only. */
const findFailureInParts = (root: string): DiskFailure | undefined =>
  [root, ...(unlessUnreadable(() => partsOf(root)) ?? [])]
    .map((one) => findFailure(one, identityFileOf(one)))
    .find((failure) => failure !== undefined);

/**
 * Whether the directory has a volume, a copy or kept data. Other files do not count, since a new disk may
 * have some.
 */
const hasData = (root: string): boolean =>
  entriesIn(root).some((name) =>
    ['.copies', '.kept'].includes(name)
      ? entriesIn(join(root, name)).length > 0
      : fs.existsSync(join(root, name, 'volume.json')),
  );

function missingReasonOf(root: string, found: Found): string {
  if (isDiskMissing(root)) return `the target of the link ${root} is missing`;
  return `${root} ${found.kind === 'identified' ? 'has the identity of another disk' : 'lacks its identity'}`;
}
