// The agent's list of configured and learned peers. It decides which one to try next in search of the leader, and when.
//
// B1. A redirect is followed at once, up to a few times in a row. Then the peers are tried least recently used first, since each peer
//     lists them in a different order.
// B2. The agent waits, with jitter, only after trying every peer. The wait is short while any peer responds, since elections are quick.
//     It grows while none responds, or while the leader refuses this agent or drops it before the first heartbeat.
// B3. If the leader is unreachable from here, the agent relays through a peer that still names it as leader. A needless relay
//     lasts as long as the session, and delays the failover if its machine is lost. So outdated failures are forgotten.
// B4. Without credentials, the agent connects to a peer on another machine only if that is explicitly allowed.
// B5. While no peer responds, discovered addresses (src/platform/discovery) are tried first.
// B6. Only a leader can remove a peer from the list. A redirect only adds addresses, because a removed or wiped peer lists old members.

import { join } from 'node:path';
import { addressOfUrl, isLoopback } from '../../src/lib/address.ts';
import { backoffMs } from '../../src/lib/backoff.ts';
import { OrionError, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import type { Prng } from '../../src/lib/prng.ts';
import { rememberedPeersSchema } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../files.ts';
import { agentLimits } from '../limits.ts';

export interface PeerBookOptions {
  /** URLs of peers' APIs; these are never forgotten. */
  readonly configured: readonly string[];
  /** The agent's directory. */
  readonly directory: string;
  /** Whether the agent may connect to a peer on another machine (B4). */
  readonly mayLeaveMachine: () => boolean;
  /** For the jitter of waits. */
  readonly prng: Prng;
  readonly log: Log;
}

/** Low enough that a node whose peers have all moved reconnects before it counts as down, whatever their number. */
const lostAfterDials = 2;

interface Dialled {
  readonly url: string;
  /** Asks the peer to relay to the leader. */
  readonly relay: boolean;
}

export class PeerBook {
  readonly #path: string;
  readonly #configured: readonly string[];
  readonly #mayLeaveMachine: () => boolean;
  readonly #prng: Prng;
  readonly #log: Log;
  #urls: string[];
  /** B5, the newest first. */
  #found: readonly string[] = [];
  #isLost = false;
  /** The turn in which each URL was last tried. */
  readonly #turns = new Map<string, number>();
  #named: Dialled | undefined;
  #taken: Dialled = { url: '', relay: false };
  /** Peers whose last connection has failed (B3). */
  readonly #unreachable = new Set<string>();
  #redirects = 0;
  /** Since the last wait. */
  #tried = 0;
  #answered = false;
  #refused = false;
  /** The last peer taken is the leader, but the session has not lasted yet. */
  #isWelcome = false;
  /** Consecutive rounds that found no leader. */
  #rounds = 0;

  /** Throws USAGE for an invalid URL, and FORBIDDEN for one on another machine (B4). */
  constructor(options: PeerBookOptions) {
    this.#path = join(options.directory, 'peers.json');
    this.#mayLeaveMachine = options.mayLeaveMachine;
    this.#prng = options.prng;
    this.#log = options.log;
    for (const url of options.configured) this.#check(url);
    this.#configured = options.configured.map(normalise);
    if (this.#configured.length === 0)
      throw new OrionError('USAGE', 'an agent needs the URL of a peer; pass --peers');
    const remembered = readWhole(this.#path, rememberedPeersSchema)?.peers ?? [];
    this.#urls = this.#known(remembered);
  }

  /** The known peers, starting with the last one that held a session. */
  get urls(): readonly string[] {
    return [...new Set([this.#taken.url, ...this.#urls])].filter((url) => url !== '');
  }

  /** The same, from a random peer on, to spread requests that any peer can serve. */
  get anyFirst(): readonly string[] {
    const { urls } = this;
    const at = Math.floor(this.#prng.fraction() * urls.length);
    return [...urls.slice(at), ...urls.slice(0, at)];
  }

  /** The URL to dial now. */
  take(): Dialled {
    const named = this.#named;
    this.#named = undefined;
    this.#isWelcome = false;
    this.#taken = named ?? this.#inTurn();
    return this.#taken;
  }

  /** The one that was dialled last. */
  get taken(): Dialled {
    return this.#taken;
  }

  /** Several peers in a row, or all of them, did not respond. */
  get isLost(): boolean {
    return this.#isLost;
  }

  /** Adds a discovered URL. */
  found(url: string): void {
    if (!this.#isLost || !this.#isAllowed(url)) return;
    const [known, origin] = [this.#inOrder, normalise(url)];
    if (known.includes(origin)) return;
    this.#found = [origin, ...this.#found].slice(0, agentLimits.agentPeersFoundMax);
  }

  get #inOrder(): readonly string[] {
    return [...this.#found, ...this.#urls];
  }

  #inTurn(): Dialled {
    this.#tried += 1;
    const turnOf = (url: string): number => this.#turns.get(url) ?? 0;
    const [url = ''] = this.#inOrder.toSorted((a, b) => turnOf(a) - turnOf(b));
    const latest = Math.max(0, ...this.#turns.values());
    for (const known of this.#turns.keys()) if (!this.#inOrder.includes(known)) this.#turns.delete(known);
    this.#turns.set(url, latest + 1);
    return { url, relay: false };
  }

  /** A peer named the leader, or reported that there is none. Returns the delay before the next `take`, in milliseconds. */
  redirected(leader: string | null, peers: readonly string[]): number {
    this.#answered = true;
    this.#isLost = false;
    this.#unreachable.delete(this.#taken.url);
    this.learn([...peers, ...this.#urls]); // B6
    const isTiresome = this.#refused || this.#redirects >= agentLimits.agentRedirectsMax;
    if (leader === null || !this.#isAllowed(leader) || isTiresome) {
      return this.#wait();
    }
    const { url, relay } = this.#taken;
    const isUnreachable = this.#unreachable.has(normalise(leader));
    if (isUnreachable && relay) return this.#wait(); // That peer cannot reach it either.
    this.#redirects += 1;
    this.#named = isUnreachable ? { url, relay: true } : { url: normalise(leader), relay: false }; // B3, B1
    return 0;
  }

  /** The connection to the last peer failed or was lost. Returns the delay, like `redirected`. */
  failed(): number {
    const { url, relay } = this.#taken;
    if (!relay && !this.#isWelcome) this.#unreachable.add(url);
    return this.#isWelcome ? this.refused() : this.#wait();
  }

  /** The leader refused this agent. Returns the delay; no redirect leads back to it earlier. */
  refused(): number {
    this.#refused = true;
    return this.#wait();
  }

  /** The last peer taken is the leader, and has listed its peers. */
  welcomed(peers: readonly string[]): void {
    this.#isLost = false;
    this.#found = [];
    this.learn(peers);
    this.#isWelcome = true;
  }

  /** Replaces the known peers with `peers`, and saves them. The configured ones stay. */
  learn(peers: readonly string[]): void {
    const urls = this.#known(peers);
    if (urls.join(' ') === this.#urls.join(' ')) return;
    this.#urls = urls;
    try {
      writeWhole(this.#path, { format: 1, peers: urls });
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'cannot save the list of peers');
    }
  }

  /** The session has lasted, so the next search starts with the shortest delays. */
  served(): void {
    this.#unreachable.clear();
    this.#isWelcome = false;
    this.#rounds = 0;
    this.#beginRound();
  }

  /** Returns the delay before the next attempt: none until every peer has been tried (B2). */
  #wait(): number {
    const isOver = this.#tried >= this.#inOrder.length;
    if (isOver || this.#tried >= lostAfterDials) this.#isLost = !this.#answered && !this.#refused;
    if (!isOver) return 0;
    if (this.#isLost) this.#unreachable.clear(); // B3: this says nothing about a single route.
    const isSoonOver = this.#answered && !this.#refused;
    const maxMs = isSoonOver ? agentLimits.agentRetryAnsweredMaxMs : agentLimits.agentRetryMaxMs;
    const delayMs = backoffMs(this.#rounds, this.#prng.fraction(), {
      baseMs: agentLimits.agentRetryBaseMs,
      maxMs,
    });
    this.#rounds += 1;
    this.#beginRound();
    return delayMs;
  }

  #beginRound(): void {
    this.#tried = 0;
    this.#redirects = 0;
    this.#answered = false;
    this.#refused = false;
  }

  #known(peers: readonly string[]): string[] {
    const told = peers.filter((url) => this.#isAllowed(url)).map(normalise);
    return [...new Set([...told, ...this.#configured])].slice(0, agentLimits.agentPeersMax);
  }

  #isAllowed(url: string): boolean {
    try {
      this.#check(url);
      return true;
    } catch {
      return false;
    }
  }

  #check(url: string): void {
    if (!URL.canParse(url) || !/^https?:$/.test(new URL(url).protocol)) {
      throw new OrionError('USAGE', `${url} is not the URL of a peer; it looks like http://127.0.0.1:6060`);
    }
    if (this.#mayLeaveMachine() || isLoopback(addressOfUrl(url).host)) return;
    throw new OrionError(
      'FORBIDDEN',
      `${url} is on another machine, and this agent has no credentials: join a secure cluster with \`orion cluster join\`, or allow plain text with --insecure`,
    );
  }
}

const normalise = (url: string): string => new URL(url).origin;
