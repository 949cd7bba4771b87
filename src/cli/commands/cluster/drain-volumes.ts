// Shows the volumes that leave a draining node. It polls, because watches do not carry their progress.

import { groupBy } from '../../../lib/group-by.ts';
import type { Volume } from '../../../model/objects.ts';
import { listed } from '../../../views/apps/survival.ts';
import { activityText } from '../../../views/explain/volume-text.ts';
import { objectName } from '../../kinds.ts';
import type { LiveLine, LiveLines } from '../../output/live-lines.ts';
import type { ObjectSource } from '../inspect/observe.ts';

const pollMs = 500;

const nameOf = ({ metadata }: Volume): string => objectName('volume', metadata.name);

interface Options {
  readonly node: string;
  readonly lines: Pick<LiveLines, 'show' | 'note'>;
  /** As for `progressText`. */
  readonly steps: number | undefined;
}

export class LeavingVolumes {
  readonly #client: Pick<ObjectSource, 'listAll'>;
  readonly #options: Options;
  /** The names of those on the node. Undefined until a poll has succeeded. */
  #left: ReadonlySet<string> | undefined;
  /** Those that have arrived on another node. */
  readonly #moved: Volume[] = [];
  /** Shown while no volume moves. */
  #count: readonly LiveLine[] = [];
  #polling: Promise<void> = Promise.resolve();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(client: Pick<ObjectSource, 'listAll'>, options: Options) {
    this.#client = client;
    this.#options = options;
  }

  /** Shows the current state, and keeps it current while the node has volumes. Never rejects. */
  refresh(): Promise<void> {
    this.#polling = this.#polling.then(() => this.#poll());
    return this.#polling;
  }

  /** `text`: how many replicas and volumes are left. */
  showCount(text: string): void {
    this.#count = [{ key: 'count', text }];
    this.#options.lines.show(this.#count);
  }

  /** Ends with one line for each node that has received volumes. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    const { lines } = this.#options;
    lines.show([]);
    for (const [node, volumes] of groupBy(this.#moved.splice(0), ({ status }) => status.node)) {
      const owners = new Set(volumes.map((one) => one.metadata.owner ?? nameOf(one)));
      lines.note(`the data of ${listed([...owners].toSorted(), 'and')} moved to ${node}`);
    }
  }

  async #poll(): Promise<void> {
    clearTimeout(this.#timer);
    if (this.#left?.size === 0) return;
    // The watch of the node reports outages.
    const list = await this.#client.listAll('volumes').catch(() => undefined);
    if (this.#isClosed) return;
    if (list !== undefined) this.#show(list.items);
    if (this.#left !== undefined) this.#timer = setTimeout(() => void this.refresh(), pollMs);
  }

  #show(volumes: readonly Volume[]): void {
    const { node, lines, steps } = this.#options;
    const left = volumes.filter(({ status }) => status.node === node);
    const moving = left
      .filter(({ status }) => status.operation !== undefined)
      .map((one) => ({ key: nameOf(one), text: `${nameOf(one)}: ${activityText(one, steps)}` }));
    const arrived = volumes.filter(
      (one) => this.#left?.has(nameOf(one)) === true && one.status.node !== node,
    );
    const results = arrived.map((one): LiveLine => ({
      key: nameOf(one),
      text: `${nameOf(one)} moved to ${one.status.node}`,
      tone: 'good',
    }));
    lines.show([...results, ...(moving.length > 0 ? moving : this.#count)]);
    this.#moved.push(...arrived);
    this.#left = new Set(left.map(nameOf));
  }
}
