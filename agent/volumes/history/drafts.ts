// Stores the drafts of large local copies (../copier/local-copy.ts) between the stages of a rollout, in
// `.scratch/draft-UID`.
//
// A draft is not kept data: it may mix several moments. It only saves the next copy of its volume the work on
// unchanged files.

import * as fs from 'node:fs';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { localCopyIn, moveDurably, type VolumeLayout } from '../layout.ts';
import { isNearlyFull } from './fullness.ts';

/** An unused draft is removed after this long, since its rollout may have been replaced or undone. */
const unusedMsMax = 6 * 3_600_000;
const pollMs = 60_000;

export class Drafts {
  readonly #layout: VolumeLayout;
  /** By uid. */
  readonly #drafts = new Map<string, { readonly path: string; readonly timer: NodeJS.Timeout }>();

  constructor(layout: VolumeLayout) {
    this.#layout = layout;
  }

  /** Takes a volume's draft out of `directory`, the scratch directory of the local copies. */
  store({ uid }: VolumeId, directory: string): void {
    const [from, entry] = [localCopyIn(directory, uid), `draft-${uid}`];
    const path = this.#layout.pathOf('scratch', entry, this.#layout.sites.around(from));
    this.#layout.move(from, 'scratch', entry);
    const untilMs = performance.now() + unusedMsMax;
    const discardIfDue = async (): Promise<void> => {
      if (performance.now() >= untilMs || isNearlyFull(path)) await this.#discard(uid);
    };
    const timer = setInterval(() => void discardIfDue().catch(() => {}), pollMs).unref();
    this.#drafts.set(uid, { path, timer });
  }

  /** Moves the draft of a volume, if it has one, to where the copier continues it. */
  async take({ uid }: VolumeId, directory: string): Promise<void> {
    const { path } = this.#drafts.get(uid) ?? {};
    const [to, { sites }] = [localCopyIn(directory, uid), this.#layout];
    if (path !== undefined && fs.existsSync(path) && sites.around(path).root === sites.around(to).root) {
      await this.#layout.discard(to); // On a named disk, it is an empty directory.
      moveDurably(path, to);
    }
    await this.#discard(uid);
  }

  async #discard(uid: string): Promise<void> {
    const draft = this.#drafts.get(uid);
    if (draft === undefined) return;
    clearInterval(draft.timer);
    this.#drafts.delete(uid);
    await this.#layout.discard(draft.path);
  }
}
