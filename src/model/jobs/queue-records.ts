// Messages of queues as the state stores them, and the steps that change them.
//
// Why messages are records and not objects: they would push everything else out of the window of changes, and wake every watcher.
// Why steps are not operations: they would push everything else out of the audit. Instead, each step is safe to apply twice.

export const messageStates = ['ready', 'hidden', 'delayed', 'dead'] as const;

export const messageLimits = {
  /** Deleted messages that the state remembers, so that a repeated push does not add them again. */
  tombstonesMax: 20_000,
  reasonCharsMax: 256,
} as const;

export type MessageState = (typeof messageStates)[number];

export type QueueCounts = Readonly<Record<MessageState, number>>;

/** A duration instead of a deadline, because peers measure it with their monotonic clocks (src/features/queues/timers.ts). */
export interface MessageTimer {
  /** Log index of the entry that started it. */
  readonly index: number;
  readonly seconds: number;
}

export type MessageStatus =
  | { readonly state: 'ready' | 'dead' }
  | { readonly state: 'delayed'; readonly timer: MessageTimer }
  /** `receipt` identifies the delivery. A delivery to a run has no timer: it ends with the run. */
  | { readonly state: 'hidden'; readonly receipt: string; readonly timer?: MessageTimer }
  /** A tombstone: it has only a digest of the data, and only a repeated push sees it. */
  | { readonly state: 'deleted'; readonly digest: string };

export interface MessageKey {
  readonly queue: string;
  readonly id: string;
}

interface NewMessage {
  readonly id: string;
  /** The data, as JSON text. */
  readonly json: string;
  readonly priority: number;
  /** Deliveries after the first one. */
  readonly retries: number;
  readonly delaySeconds: number;
}

export interface MessageRow extends MessageKey, Omit<NewMessage, 'delaySeconds'> {
  readonly kind: 'Message';
  /** Order of arrival, or of deletion for a tombstone: the log index of its entry, and its position in that entry. */
  readonly index: number;
  readonly position: number;
  /** RFC 3339. */
  readonly createdAt: string;
  /** Deliveries so far. */
  readonly attempts: number;
  /** Why the last delivery failed. */
  readonly reason?: string;
  readonly status: MessageStatus;
}

type Delivery = MessageKey & { readonly receipt: string };

export type QueueStep =
  /** All or nothing. Skips a message whose id is in the queue already, or has a tombstone. */
  | { readonly kind: 'push'; readonly queue: string; readonly messages: readonly NewMessage[] }
  /** Hides the first ready message under this receipt, unless the receipt has one already. */
  | { readonly kind: 'take'; readonly queue: string; readonly receipt: string; readonly hideSeconds: number }
  /** The consumer disconnected before it got the message: the attempt does not count. */
  | (Delivery & { readonly kind: 'untake' })
  | (Delivery & { readonly kind: 'extend'; readonly hideSeconds: number })
  /** The consumer failed. */
  | (Delivery & { readonly kind: 'release'; readonly delaySeconds: number; readonly reason: string })
  /** The timer that started at log index `started` has run out. */
  | (MessageKey & { readonly kind: 'expire'; readonly started: number })
  | (MessageKey & { readonly kind: 'delete' })
  /** These two apply to dead letters only. */
  | (MessageKey & { readonly kind: 'requeue' | 'discard' });

/** `skipped`: the message is gone, or is not in the state that the step expects. `mismatch`: a pushed id exists with other data. */
export type StepOutcome = 'done' | 'skipped' | 'mismatch' | 'queueFull' | 'clusterFull';

export const timerOf = ({ status }: MessageRow): MessageTimer | undefined =>
  'timer' in status ? status.timer : undefined;

export const receiptOf = ({ status }: MessageRow): string | undefined =>
  status.state === 'hidden' ? status.receipt : undefined;

/** The delay after the failure of delivery number `attempts`: 1, 2, 4 seconds and so on, up to a minute. */
export const retryDelaySeconds = (attempts: number): number => Math.min(2 ** (attempts - 1), 60);

/** The data of a message as a program reads it: a string as it is, any other value as JSON. */
export const dataText = (data: unknown): string => (typeof data === 'string' ? data : JSON.stringify(data));
