// The known addresses of each member.
// Owns: the addresses that members sent in handshakes. Does not own: the configuration, or which addresses
// are dialled (roster.ts).
// A1. A member's own address takes precedence, until the configuration changes that member's address.
// A2. The book survives restarts if the disk allows it. Without it, finding a peer only takes longer.

import type { Member, Place, StoreId } from '../../../../raft/types.ts';
import { isDialable, parseAddress } from '../../../lib/address.ts';
import type { HeardPlace, SavedPlaces } from './saved-places.ts';

type Addresses = Pick<Place, 'api' | 'raft'>;

export class AddressBook {
  readonly #saved: SavedPlaces;
  readonly #heard: Map<StoreId, HeardPlace>;

  constructor(saved: SavedPlaces) {
    this.#saved = saved;
    this.#heard = new Map(saved.places.map((place) => [place.storeId, place]));
  }

  /** `member` from the configuration, with its current addresses. */
  current<M extends Member>(member: M): M {
    const heard = this.#heard.get(member.storeId);
    if (heard === undefined || !isSame(heard.insteadOf, member)) return member; // A1
    return { ...member, api: heard.api, raft: heard.raft };
  }

  /** Records the addresses that a member announced. */
  hear({ storeId, api, raft }: Member, said: Addresses): void {
    if (!isUsable(said)) return;
    const before = this.#heard.get(storeId);
    if (before !== undefined && isSame(before, said) && isSame(before.insteadOf, { api, raft })) return;
    if (isSame(said, { api, raft })) {
      if (!this.#heard.delete(storeId)) return;
    } else {
      this.#heard.set(storeId, { storeId, api: said.api, raft: said.raft, insteadOf: { api, raft } });
    }
    this.#saved.save([...this.#heard.values()]);
  }
}

export const isSame = (one: Addresses, other: Addresses): boolean =>
  one.api === other.api && one.raft === other.raft;

/** Whether these addresses can be dialled, and so may be passed on to other peers. */
export const isUsable = ({ api, raft }: Addresses): boolean =>
  URL.canParse(api) && isDialable(parseAddress(raft));
