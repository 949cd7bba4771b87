// A remote peer, with its link or the connections that wait to form one.
// M1. There is at most one link, and at most one partial link; a later run or attempt replaces an earlier
//     one.
// M2. `onUp` and `onDown` alternate, and each link has exactly one of each.
// M3. A run that is older than one already linked is refused: its process should have exited.
// M4. A run whose link the other side closed is probed. It is reported lost, once, when its address refuses
//     connections or a later run is linked.
// M5. While the peer is listed and has no link, its addresses are dialled in turn. The side that usually
//     waits dials too, but later, because the other side may not know its current address.
// M6. A hint is one more address to try, between two others, so wrong hints never starve the right address.

import type { PeerId, StoreId } from '../../../raft/types.ts';
import type { Address } from '../../lib/address.ts';
import { assert, present } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { PeerIdentity, PeerMessage } from '../peer/ports.ts';
import type { Connection, EndedBy } from './connection.ts';
import { Dialer } from './dialer.ts';
import { purposes, type Purpose } from './handshake.ts';
import { transportLimits } from './limits.ts';
import { Link } from './link.ts';
import type { Joined, Opening } from './opening.ts';

export interface RemoteOptions {
  readonly clock: Clock;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
  readonly self: () => PeerIdentity;
  /** Opens all connections of an attempt. */
  readonly open: (address: Address, onEnd: (reason: string) => void) => readonly Opening[];
  readonly onUp: (link: Link) => void;
  readonly onDown: (link: Link, reason: string) => void;
  /**
   * Checks whether the peer's address still accepts connections. Returns a function that cancels the probe.
   */
  readonly probe: (identity: PeerIdentity, onDead: () => void) => () => void;
  /** The process behind a link that was up is dead. */
  readonly onLost: (identity: PeerIdentity) => void;
  readonly onMessage: (from: StoreId, message: PeerMessage) => void;
  /** An attempt to reach it failed. */
  readonly onFailed: (reason: string) => void;
}

interface Age {
  readonly identity: PeerIdentity;
  readonly attempt: number;
}

export class Remote {
  readonly peerId: PeerId;
  readonly #options: RemoteOptions;
  readonly #dialer: Dialer;
  /** Its addresses; empty while it is not to be dialled. */
  #addresses: readonly Address[] = [];
  /** The other side usually dials. */
  #isPatient = false;
  /** Hinted addresses, newest first. */
  #hints: readonly Address[] = [];
  /** The newest was not tried yet. */
  #isHintNew = false;
  #hintedMs = Number.NEGATIVE_INFINITY;
  #tries = 0;
  /** Connections of one attempt, one per purpose, that do not form a link yet. */
  #parts: readonly Joined[] = [];
  #link: Link | undefined;
  /** The newest run that was linked. */
  #newest: PeerIdentity | undefined;
  #newestIsLost = false;
  #cancelProbe: () => void = () => undefined;

  constructor(peerId: PeerId, options: RemoteOptions) {
    this.peerId = peerId;
    this.#options = options;
    const { clock, random, onFailed } = options;
    const open = (onEnd: (reason: string) => void): readonly Opening[] =>
      options.open(this.#nextAddress(), onEnd);
    this.#dialer = new Dialer({ clock, random, open, onFailed });
  }

  /** There is no link, and none is being established. */
  get isIdle(): boolean {
    return this.#link === undefined && this.#parts.length === 0 && this.#addresses.length === 0;
  }

  /** M3: a reason to refuse this run of the peer, or undefined. */
  refuse({ storeId, incarnation }: PeerIdentity): string | undefined {
    const newest = this.#newest;
    if (newest === undefined || newest.storeId !== storeId || incarnation >= newest.incarnation) {
      return undefined;
    }
    return `run ${incarnation} of ${this.peerId} is older than its run ${newest.incarnation}: stop the older process`;
  }

  /**
   * Sets the addresses to dial; none stops dialling. `isPatient`: the other side usually dials. An
   * established link stays up.
   */
  reach(addresses: readonly Address[], isPatient = false): void {
    const isSame =
      isPatient === this.#isPatient &&
      addresses.length === this.#addresses.length &&
      addresses.every((address, i) => isEqual(address, this.#addresses[i]));
    if (isSame) return;
    this.#addresses = addresses;
    this.#isPatient = isPatient;
    if (addresses.length === 0) this.#dialer.stop('not to be dialled any more');
    else if (this.#link === undefined) this.#dial();
  }

  /** M6. Adds an address at which the peer may be. */
  hint(address: Address): void {
    const isKnown = [...this.#addresses, ...this.#hints].some((known) => isEqual(known, address));
    const nowMs = this.#options.clock.monotonicMs();
    if (isKnown || this.#link !== undefined || nowMs - this.#hintedMs < transportLimits.hintPauseMs) return;
    this.#hints = [address, ...this.#hints].slice(0, transportLimits.hintsMax);
    this.#isHintNew = true;
    this.#hintedMs = nowMs;
    this.#dialer.hurry();
  }

  /** Takes a connection that both sides accepted; one of each purpose makes a link. */
  offer(joined: Joined): void {
    if (this.#link !== undefined && !isNewer(joined, this.#link)) {
      return joined.connection.close('older than the link that stands');
    }
    this.#link?.close('replaced by a newer link');
    const waiting = this.#parts;
    const first = waiting[0];
    if (first !== undefined && isOfSameTry(joined, first)) {
      if (waiting.some(({ purpose }) => purpose === joined.purpose)) {
        return joined.connection.close('there is one of that purpose');
      }
      this.#parts = [...waiting, joined];
    } else {
      if (first !== undefined && !isNewer(joined, first)) {
        return joined.connection.close('older than what waits');
      }
      this.#parts = [joined];
      for (const { connection } of waiting) connection.close('replaced by a newer one');
    }
    this.#maybeUp();
  }

  /** An opening of this peer ended, whether it had joined or not. */
  onOpeningEnd(opening: Opening): void {
    if (!this.#parts.some(({ connection }) => connection === opening.connection)) return;
    const others = this.#parts.filter(({ connection }) => connection !== opening.connection);
    this.#parts = [];
    for (const { connection } of others) connection.close('another one of its try ended');
  }

  /** Closes all connections; the dialling side starts again immediately. */
  reconnect(): void {
    this.stop('reconnecting');
    if (this.#addresses.length > 0) this.#dial();
  }

  stop(reason: string): void {
    this.#cancelProbe();
    for (const { connection } of this.#parts) connection.close(reason);
    this.#link?.close(reason);
    this.#dialer.stop(reason);
  }

  /** The side that usually waits dials too, but later (M5). */
  #dial(): void {
    if (this.#isPatient) this.#dialer.dialAfter(transportLimits.patientDialMs);
    else this.#dialer.dial();
  }

  /** Takes the addresses and hints in turn, so wrong hints never starve the right address (M5, M6). */
  #nextAddress(): Address {
    const [newest] = this.#hints;
    if (this.#isHintNew && newest !== undefined) {
      this.#isHintNew = false;
      return newest;
    }
    const all = [...this.#addresses, ...this.#hints];
    const address = all[this.#tries % all.length];
    this.#tries += 1;
    return present(address, 'M5: it is dialled somewhere');
  }

  #maybeUp(): void {
    const parts = this.#parts;
    const connectionOf = (purpose: Purpose): Connection | undefined =>
      parts.find((part) => part.purpose === purpose)?.connection;
    const [control, data, snapshot] = purposes.map(connectionOf);
    if (control === undefined || data === undefined || snapshot === undefined) return;
    const { identity, attempt } = present(parts[0], 'there is one of each purpose');
    const { clock, self, onUp, onMessage } = this.#options;
    this.#parts = [];
    const link: Link = new Link({
      clock,
      self: self().storeId,
      identity,
      attempt,
      connections: { control, data, snapshot },
      onMessage: (message) => onMessage(identity.storeId, message),
      onEnd: (reason, by) => this.#down(link, reason, by),
    });
    this.#cancelProbe();
    const before = this.#newest;
    const isLater =
      before?.storeId === link.identity.storeId && before.incarnation < link.identity.incarnation;
    if (isLater) this.#lose(before);
    this.#link = link;
    this.#newest = link.identity;
    this.#newestIsLost = false;
    this.#hints = [];
    this.#dialer.onLinked([control, data, snapshot]);
    onUp(link);
    link.start();
  }

  /** Reports the loss of a run once (M4). */
  #lose(identity: PeerIdentity): void {
    if (this.#newestIsLost) return;
    this.#newestIsLost = true;
    this.#options.onLost(identity);
  }

  #down(link: Link, reason: string, by: EndedBy): void {
    assert(this.#link === link, 'the link that ends is the one that stood');
    this.#link = undefined;
    const stable = this.#options.clock.monotonicMs() - link.sinceMs >= transportLimits.linkStableMs;
    if (this.#addresses.length > 0) {
      if (this.#isPatient) this.#dial();
      else this.#dialer.dialLater(stable);
    }
    this.#options.onDown(link, reason);
    if (by === 'them')
      this.#cancelProbe = this.#options.probe(link.identity, () => this.#lose(link.identity));
  }
}

const isEqual = (one: Address, other: Address | undefined): boolean =>
  one.host === other?.host && one.port === other.port;

function isNewer(a: Age, b: Age): boolean {
  if (a.identity.storeId !== b.identity.storeId) return true;
  if (a.identity.incarnation !== b.identity.incarnation) {
    return a.identity.incarnation > b.identity.incarnation;
  }
  return a.attempt > b.attempt;
}

function isOfSameTry(a: Joined, b: Joined): boolean {
  return (
    a.attempt === b.attempt &&
    a.identity.storeId === b.identity.storeId &&
    a.identity.incarnation === b.identity.incarnation &&
    a.identity.runs[0] === b.identity.runs[0]
  );
}
