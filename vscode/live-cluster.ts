// The objects of one cluster, kept current by a watch.

import type { ConnectionOptions } from '../src/client/connection.ts';
import { OrionClient } from '../src/client/index.ts';
import type { ObjectKind } from '../src/model/kinds.ts';
import { Feed } from '../src/views/live/feed.ts';
import { Freshness } from '../src/views/model/freshness.ts';
import type { Input } from '../src/views/model/messages.ts';
import { World } from '../src/views/model/world.ts';

const kinds: readonly ObjectKind[] = ['Node', 'Service', 'Assignment', 'Job', 'Run'];

export class LiveCluster {
  readonly world = new World();
  readonly connection: ConnectionOptions;
  readonly #freshness = new Freshness(performance.now());
  readonly #feed: Feed;
  #failure: string | undefined;

  constructor(connection: ConnectionOptions) {
    this.connection = connection;
    this.#feed = new Feed({
      peers: connection.peers,
      kinds: connection.cluster === undefined ? [...kinds, 'Cluster'] : kinds,
      openClient: (peers) => new OrionClient({ ...connection, peers }),
      onInput: (input) => this.#onInput(input),
    });
    void this.#feed.run();
  }

  /** Why `world` may be out of date. */
  get problem(): string | undefined {
    if (this.#freshness.isLive(performance.now())) return this.#failure;
    return this.#failure ?? (this.world.stats === undefined ? 'connecting' : 'no contact with a leader');
  }

  stop(): void {
    this.#feed.stop();
  }

  #onInput(input: Input): void {
    switch (input.kind) {
      case 'reset':
        this.world.reset(input.items, Number(input.resourceVersion));
        break;
      case 'changes':
        this.world.apply(input.changes, Number(input.resourceVersion));
        break;
      case 'stats':
        this.world.measure(input.stats);
        this.#freshness.onStats(input.stats, performance.now());
        break;
      case 'peer':
        this.#freshness.onPeer(input.event, performance.now());
        this.#failure = input.event.kind === 'open' ? undefined : (input.event.reason ?? this.#failure);
        break;
      case 'failed':
        this.#failure = input.error;
        break;
      default: // Other inputs are responses to requests that this class never makes.
    }
  }
}
