// What the proxy tells of its work: each answer for access logs and figures, and how many connections are open.

/** A request whose answer has ended, or that got none. */
export interface Answered {
  /** Absent: no route fits. */
  readonly service?: string | undefined;
  /** Name of the route; absent for a published port. */
  readonly route?: string | undefined;
  /** Id of the replica that answered; absent: the proxy itself did. */
  readonly replica?: string | undefined;
  readonly method: string;
  readonly host: string;
  /** With its query. */
  readonly url: string;
  readonly protocol: string;
  readonly client: string;
  /** 0: the client was gone before. */
  readonly status: number;
  /** When it began, in milliseconds since 1970. */
  readonly atMs: number;
  readonly durationMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** Why the proxy itself answered, in one sentence. */
  readonly problem?: string | undefined;
}

export interface Observer {
  answered(answered: Answered): void;
  /** A connection of a client to a service; call the answer when it ends. */
  opened(service: string): () => void;
}
