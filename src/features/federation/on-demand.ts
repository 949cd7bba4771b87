// A controller whose module is loaded on first use. Each term gets a new instance.

import { OrionError } from '../../lib/errors.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import type { RowChange } from '../../server/state/view.ts';

interface Options<Inner> {
  readonly isNeeded: () => boolean;
  readonly load: () => Promise<Inner>;
  readonly onError: (error: unknown) => void;
}

export class OnDemand<Inner extends Controller> implements Controller {
  readonly #options: Options<Inner>;
  #leading: { readonly term: number; loading?: Promise<Inner>; inner?: Inner } | undefined;

  constructor(options: Options<Inner>) {
    this.#options = options;
  }

  start(term: number): void {
    this.stop();
    this.#leading = { term };
  }

  stop(): void {
    this.#leading?.inner?.stop();
    this.#leading = undefined;
  }

  onChanges(changes: readonly RowChange[]): void {
    this.#leading?.inner?.onChanges?.(changes);
  }

  tick(): void {
    if (this.#leading?.loading !== undefined) this.#leading.inner?.tick();
    else if (this.#options.isNeeded()) this.get().catch(this.#options.onError);
  }

  /** Throws NO_LEADER unless this peer leads. */
  async get(): Promise<Inner> {
    const leading = this.#leading;
    const inner = leading && (await (leading.loading ??= this.#options.load()));
    if (inner === undefined || leading === undefined || leading !== this.#leading)
      throw new OrionError('NO_LEADER', 'The hub has no leader; retry.');
    if (leading.inner === undefined) inner.start(leading.term);
    leading.inner = inner;
    return inner;
  }
}
