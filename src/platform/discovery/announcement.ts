// The discovery datagram, in JSON: a search for a cluster, or the address of one of its peers.
//
// W1. Announcements are untrusted: an address is only tried, and the connection authenticates the peer.

/** A peer's own, unverified claim. */
export interface AnnouncedPeer {
  readonly id: string;
  /** URL. */
  readonly api: string;
  /** `host:port`. */
  readonly raft: string;
}

export interface Announcement {
  /** Id of the cluster that is meant. */
  readonly cluster: string;
  /** The sender; absent for an agent. */
  readonly peer?: AnnouncedPeer;
  /** The sender is missing peers, and asks those that receive this to announce themselves. */
  readonly asks: boolean;
}

const format = 1;
const bytesMax = 1_024;
const textCharsMax = 300;

/** Undefined if it does not fit a datagram, as with an endless host name. */
export function encodeAnnouncement(announcement: Announcement): Buffer | undefined {
  const bytes = Buffer.from(JSON.stringify({ orion: format, ...announcement }));
  return bytes.length <= bytesMax ? bytes : undefined;
}

/** Undefined for everything else that may arrive. */
export function parseAnnouncement(bytes: Uint8Array): Announcement | undefined {
  if (bytes.length > bytesMax) return undefined;
  const { orion, cluster, peer, asks } = fieldsOf(bytes);
  if (orion !== format || !isText(cluster)) return undefined;
  const said = { cluster, asks: asks === true };
  if (peer === undefined) return said;
  const { id, api, raft } = asFields(peer);
  const isPeer = isText(id) && isText(api) && isText(raft) && /^https?:\/\/[^/?#@\s]+$/.test(api);
  return isPeer ? { ...said, peer: { id, api, raft } } : undefined;
}

type Fields = Readonly<Record<string, unknown>>;

const asFields = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};

function fieldsOf(bytes: Uint8Array): Fields {
  try {
    return asFields(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return {};
  }
}

const isText = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && value.length <= textCharsMax;
