// The conditions that a command carries, and without which apply refuses it: those of a client, and the term of the leader.

/** Preconditions of HTTP: `If-Match: "RV"` (or `*`: exists) and `If-None-Match: *` (does not exist). */
export interface Preconditions {
  readonly ifMatch?: string | undefined;
  readonly ifNoneMatch?: boolean | undefined;
}

/** Refused unless the entry has this term, which proves that the planning leader still leads. */
export interface Fenced {
  readonly fence: { readonly term: number };
}
