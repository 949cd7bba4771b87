// The known peers, configured and discovered, in the order in which to try them.
//
// L1. Configured peers are never dropped: the addresses that the cluster reports may be unreachable from here.
// L2. Loopback addresses reported by a remote peer are ignored: they would lead to this machine.

import { addressOfUrl, isLoopback } from '../lib/address.ts';
import { OrionError } from '../lib/errors.ts';

/** Peers that are remembered; a cluster has at most a few. */
const peersMax = 64;

export class PeerList {
  readonly #named: readonly string[];
  #urls: readonly string[];
  #told: readonly string[] = [];

  /** Throws USAGE when `urls` is empty. */
  constructor(urls: readonly string[]) {
    this.#named = [...new Set(urls.map(normalised))];
    this.#urls = this.#named;
    if (this.#named.length === 0) throw new OrionError('USAGE', 'Name at least one peer.');
  }

  /** The most recently successful peer first, failed peers last. */
  get urls(): readonly string[] {
    return this.#urls;
  }

  /** The peers that the cluster last reported, and the reporting peer. Empty at first. */
  get told(): readonly string[] {
    return this.#told;
  }

  answered(url: string): void {
    if (this.#urls[0] !== url) this.#urls = [url, ...this.#urls.filter((one) => one !== url)];
  }

  failed(url: string): void {
    if (this.#urls.at(-1) !== url) this.#urls = [...this.#urls.filter((one) => one !== url), url];
  }

  /** Records the `urls` that the peer at `from` reported. */
  learn(from: string, urls: readonly string[]): void {
    const told = urls.filter((url) => isUsable(url) && (isLocal(from) || !isLocal(url))).map(normalised); // L2
    this.#told = [...new Set(told.includes(from) ? told : [from, ...told])];
    const known = new Set([from, ...this.#named, ...told].slice(0, peersMax)); // L1
    this.#urls = [...new Set([...this.#urls.filter((url) => known.has(url)), ...known])];
  }
}

const normalised = (url: string): string => url.replace(/\/+$/, '');

const isUsable = (url: string): boolean => URL.canParse(url) && /^https?:$/.test(new URL(url).protocol);

const isLocal = (url: string): boolean => isLoopback(addressOfUrl(url).host);
