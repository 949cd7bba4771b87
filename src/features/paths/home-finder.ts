// Asks the nodes for files in the directories of a service before it first starts, and binds it to the node that has them (homes.ts).
// The scheduler starts each search, and asks again at each tick while it waits.

import { agentSupports } from '../../model/capabilities.ts';
import { asService, jobNameOf } from '../../model/jobs/jobs.ts';
import type { Node, Service } from '../../model/objects.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import type { HomeWait } from '../../server/control/scheduler/scheduler.ts';
import type { View } from '../../server/state/view.ts';
import { chooseHome, type Findings, type Home, type HomeSearch, homeSearchOf } from './homes.ts';
import { pollLimits } from './limits.ts';

interface HomeFinderOptions {
  readonly view: View;
  /** Resolves with undefined if the node could not look, and never rejects. */
  readonly ask: (node: string, paths: readonly string[]) => Promise<readonly (string | null)[] | undefined>;
  readonly propose: Propose;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

interface Entry {
  /** What was searched for. */
  readonly key: string;
  /** Undefined until the first search has ended. */
  home: Home | undefined;
  /** When it is searched again. Infinity during a search. */
  dueMs: number;
}

export class HomeFinder extends LeaderLoop {
  readonly #options: HomeFinderOptions;
  /** By the name of their subject. */
  readonly #entries = new Map<string, Entry>();
  #term: number | undefined;

  constructor(options: HomeFinderOptions) {
    super(options.onError);
    this.#options = options;
  }

  override start(term: number): void {
    super.start(term);
    this.#term = term;
  }

  override stop(): void {
    super.stop();
    this.#term = undefined;
    this.#entries.clear();
  }

  waitOf(service: Service): HomeWait | undefined {
    const { view, nowMs } = this.#options;
    const search = homeSearchOf(service, view);
    if (search === undefined) return undefined;
    const { name, uid, generation } = search.subject.metadata;
    const key = JSON.stringify([uid, generation, search.paths]);
    const known = this.#entries.get(name);
    const entry = known?.key === key ? known : { key, home: undefined, dueMs: -Infinity };
    this.#entries.set(name, entry);
    if (entry.dueMs <= nowMs()) void this.attempt(() => this.#search(search, entry));
    if (entry.home?.kind === 'any') return undefined;
    return entry.home?.kind === 'open' ? entry.home.wait : 'searching';
  }

  /** Forgets the searches for which nothing has asked again. */
  protected next(): undefined {
    const staleMs = this.#options.nowMs() - pollLimits.recheckMs;
    for (const [name, { dueMs }] of this.#entries) if (dueMs < staleMs) this.#entries.delete(name);
  }

  async #search(search: HomeSearch, entry: Entry): Promise<void> {
    const { nowMs } = this.#options;
    entry.dueMs = Infinity;
    try {
      const home = chooseHome(search, await this.#findFiles(search));
      entry.home = home;
      if (home.kind === 'found') await this.#bind(search.subject, home.nodes, entry);
    } finally {
      entry.dueMs = nowMs() + pollLimits.searchMs;
    }
  }

  async #findFiles({ nodes, paths }: HomeSearch): Promise<Findings> {
    const findOn = async (node: Node): Promise<readonly (string | null)[] | undefined> =>
      agentSupports(node, 'level6') ? this.#options.ask(node.metadata.name, paths) : undefined;
    const found = await Promise.all(
      nodes.map(async (node) => [node.metadata.name, await findOn(node)] as const),
    );
    return new Map(found.flatMap(([node, ids]) => (ids === undefined ? [] : [[node, ids] as const])));
  }

  /** The first replica comes last, since its binding ends the wait. A user may have bound or changed the service meanwhile. */
  async #bind({ metadata: { name }, spec }: Service, nodes: readonly string[], entry: Entry): Promise<void> {
    const { view, propose } = this.#options;
    for (const [index, node] of [...nodes.entries()].toReversed()) {
      const subject = currentOf(name, view);
      const isOpen = subject !== undefined && homeSearchOf(subject, view) !== undefined;
      if (this.#term === undefined || this.#entries.get(name) !== entry || !isOpen) return;
      const { resourceVersion: ifMatch } = subject.metadata;
      await propose(this.#term, {
        kind: 'service.unbind',
        name,
        node,
        ifMatch,
        ...(spec.app === undefined && { index }),
      });
    }
  }
}

function currentOf(name: string, view: View): Service | undefined {
  const job = view.table('job').get(jobNameOf(name) ?? '');
  return job === undefined ? view.services.get(name) : asService(job);
}
