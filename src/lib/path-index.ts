// Finds the items whose paths are at, above or below a path, without a comparison with each.

import { namesOf } from './posix-path.ts';

interface Level {
  readonly children: Map<string, Level>;
  /** The positions of the items at this path, and of those below it. */
  readonly at: number[];
  readonly below: number[];
}

const newLevel = (): Level => ({ children: new Map(), at: [], below: [] });

export class PathIndex<Item> {
  readonly #items: readonly Item[];
  readonly #root = newLevel();

  constructor(items: readonly Item[], pathOf: (item: Item) => string) {
    this.#items = items;
    for (const [position, item] of items.entries()) {
      let level = this.#root;
      for (const name of namesOf(pathOf(item))) {
        level.below.push(position);
        const child = level.children.get(name) ?? newLevel();
        level.children.set(name, child);
        level = child;
      }
      level.at.push(position);
    }
  }

  /** In the order in which they were given. */
  around(path: string): readonly Item[] {
    const found = [this.#root.at];
    let level: Level | undefined = this.#root;
    for (const name of namesOf(path)) {
      level = level?.children.get(name);
      found.push(level?.at ?? []);
    }
    const positions = [...found, level?.below ?? []].flat().sort((a, b) => a - b);
    return positions.map((position) => this.#items[position] as Item);
  }
}
