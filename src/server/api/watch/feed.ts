// The changes for all watchers of one selection. Each change is serialised once for all of them.
//
// Why not in a worker thread: cloning an object for it takes the main thread longer than serialising the object.

import type { OrionObject } from '../../../model/objects.ts';
import type { WatchChange } from '../../../protocol/api/watch.ts';
import type { Change } from '../../state/view.ts';
import type { Selector } from '../resources/selectors.ts';
import { redact, type Viewer } from '../resources/visible.ts';
import { type TextsOfFeed, WatchText, type WatchTexts } from './texts.ts';

export interface Selection {
  /** The same text selects and shows the same. */
  readonly key: string;
  readonly selects: Selector;
  readonly viewer: Viewer;
}

export class WatchFeed {
  /** The same text selects the same objects. */
  readonly key: string;
  /** Watchers of this selection. */
  readers = 0;
  readonly #selects: Selector;
  readonly #viewer: Viewer;
  readonly #kept: WatchTexts;
  /** Of the changes that are being sent; none while a single reader would look at each only once. */
  readonly #texts: TextsOfFeed = new Map();

  constructor({ key, selects, viewer }: Selection, kept: WatchTexts) {
    this.key = key;
    this.#selects = selects;
    this.#viewer = viewer;
    this.#kept = kept;
  }

  /** Undefined when nothing of `change` is selected. */
  textOf(change: Change): WatchText | undefined {
    const { index } = change;
    const kept = this.#texts.get(index);
    if (kept !== undefined || this.#texts.has(index)) return kept;
    const text = this.#made(change);
    if (this.readers > 1) this.#kept.keep(this.#texts, index, text);
    return text;
  }

  #made({ index, changes }: Change): WatchText | undefined {
    const selected: WatchChange[] = [];
    for (const { before, after } of changes) {
      const seen = this.#seen(before, after);
      if (seen !== undefined) selected.push(seen);
    }
    if (selected.length === 0) return undefined;
    const id = String(index);
    return new WatchText({ event: 'change', id, data: { resourceVersion: id, changes: selected } });
  }

  #seen(wholeBefore: OrionObject | undefined, wholeAfter: OrionObject | undefined): WatchChange | undefined {
    const before = this.#selected(wholeBefore);
    const after = this.#selected(wholeAfter);
    if (after !== undefined) return { type: before === undefined ? 'ADDED' : 'MODIFIED', object: after };
    return before === undefined ? undefined : { type: 'DELETED', object: before };
  }

  /** The object as its watchers see it, if they selected it. */
  #selected(whole: OrionObject | undefined): OrionObject | undefined {
    const object = whole && redact(this.#viewer, whole);
    return object !== undefined && this.#selects(object) ? object : undefined;
  }
}
