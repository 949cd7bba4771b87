// The result of detection for `orion start`: the fields of the service, and a description for the user.

export interface Program {
  /** For the service, unless the user names it. */
  readonly name: string;
  /** Of the service in a manifest: what runs, and where its files come from. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** `server.js with node`: what follows "runs". */
  readonly said: string;
  /**
   * The port on which it listens: `PORT` that the agent gives it, or always the same number; of a container, the number within it.
   * Undefined: it does not seem to listen.
   */
  readonly port: 'PORT' | number | undefined;
  /** What the user should know, one sentence each. */
  readonly notes: readonly string[];
}
