// Limits of the model gateway.

const KiB = 1_024;
const MiB = 1_024 * KiB;

export const gatewayLimits = {
  /** Requests that one gateway reads, holds or forwards; the next is refused. */
  requestsMax: 1_024,
  /** One request body, unless the route has `bodyMax`. */
  bodyBytesMax: 32 * MiB,
  /** All request bodies in one gateway. */
  bodiesBytesMax: 128 * MiB,
  /** Timeout for receiving a body. */
  uploadMs: 300_000,
  /** Bytes that are scanned in one turn of the event loop, or sent in one write. */
  sliceBytes: 64 * KiB,
  /** Fields of a JSON object or a form. */
  fieldsMax: 256,
  /** A name or value that the gateway decodes, and the headers of a form field. */
  fieldBytesMax: 4 * KiB,
  /** Messages that are searched for the user's first. */
  openingMessagesMax: 8,
  /** Bytes from each end of such a message that identify a conversation. */
  messageEndBytes: 4 * KiB,
  /** The same from the start of a plain prompt. */
  promptStartBytes: 256,
  /** Models that one request tries, including fallbacks. */
  modelsMax: 4,
  /** How long a request waits for a slot, and for data from its server, unless the route has `timeoutSeconds`. */
  timeoutSeconds: 600,
  /** How long a model whose server has refused `stream_options` gets requests without it. */
  strictMs: 600_000,
  /** Interval at which a request checks its timeouts, and retries replicas that refused it. */
  pollMs: 250,
  /** Idle timeout of a link to another node. It spans the pauses of a conversation. */
  linkIdleMs: 300_000,
  /** Idle links to all nodes; the oldest is closed. */
  idleLinksMax: 64,
} as const;
