// The four trees and the watches behind them. While no tree is visible, there is no connection and no timer.

import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../src/lib/errors.ts';
import { collectionOf } from '../src/model/kinds.ts';
import { kindView } from '../src/views/kinds/list.ts';
import { LiveCluster } from './live-cluster.ts';
import { clusterRows, rowsOf } from './rows.ts';
import type { Selection } from './selection.ts';
import { connectionOf, type Target } from './targets.ts';
import { Tree } from './tree.ts';

/** Changes within this time cause one redraw. */
const redrawMs = 250;

export class Sidebar {
  readonly #selection: Selection;
  readonly #clusterTree = new Tree('orion.clusters');
  readonly #kindTrees = new Map(
    (['Service', 'Job', 'Node'] as const).map((kind) => [kind, new Tree(`orion.${collectionOf(kind)}`)]),
  );
  readonly #views = [this.#clusterTree, ...this.#kindTrees.values()].map(({ view }) => view);
  /** By the id of their target. */
  readonly #watches = new Map<string, LiveCluster>();
  #timer: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  /** The state of the watches at the last redraw. */
  #drawn: unknown;

  constructor(selection: Selection) {
    this.#selection = selection;
    selection.onChange(() => this.#update());
    for (const view of this.#views) view.onDidChangeVisibility(() => selection.reload());
    this.#update();
  }

  dispose(): void {
    clearInterval(this.#timer);
    this.#watch([]);
    for (const view of this.#views) view.dispose();
  }

  #update(): void {
    const { all, current, problem } = this.#selection;
    const isVisible = this.#views.some(({ visible }) => visible);
    this.#problem = problem;
    try {
      this.#watch(isVisible ? all.concat(current ?? []) : []);
    } catch (error) {
      this.#watch([]);
      this.#problem = messageOf(error);
    }
    clearInterval(this.#timer);
    if (!isVisible) return;
    this.#timer = setInterval(() => this.#maybeDraw(), redrawMs);
    this.#draw();
  }

  /** Watches exactly `targets`. A watch restarts if its addresses or credentials have changed. */
  #watch(targets: readonly Target[]): void {
    const wanted = new Map(targets.map((target) => [target.id, connectionOf(target)]));
    for (const [id, live] of this.#watches) {
      if (isDeepStrictEqual(live.connection, wanted.get(id))) continue;
      live.stop();
      this.#watches.delete(id);
    }
    for (const [id, connection] of wanted) {
      if (!this.#watches.has(id)) this.#watches.set(id, new LiveCluster(connection));
    }
  }

  get #state(): unknown {
    return [...this.#watches.values()].map(({ world, problem }) => [world.version, problem]);
  }

  #maybeDraw(): void {
    if (!isDeepStrictEqual(this.#state, this.#drawn)) this.#draw();
  }

  #draw(): void {
    this.#drawn = this.#state;
    const { all, current } = this.#selection;
    const clusters = all.flatMap((target) => {
      const live = this.#watches.get(target.id);
      return live === undefined ? [] : clusterRows(target, live, current);
    });
    this.#clusterTree.show(clusters, this.#problem);
    const live = current && this.#watches.get(current.id);
    for (const [kind, tree] of this.#kindTrees) {
      tree.view.description = current?.name ?? '';
      if (current === undefined || live === undefined) {
        tree.show([], 'Select a cluster.');
        continue;
      }
      const rows = rowsOf(kind, current, live.world);
      if (rows.length === 0) tree.show([], live.problem ?? kindView(kind).empty);
      else tree.show(rows, live.problem && `Out of date: ${live.problem.split(': ')[0]}`);
    }
  }
}
