// The result of detection for `orion start`: the fields of the service, and a description for the user.
//
// A Node project runs its `start` script, unless that starts a framework's development server; else what a framework builds;
// else `main` of package.json, or a file named `server`, `app`, `main` or `index`. An ecosystem file or a Procfile takes
// precedence over a static site, and over a Dockerfile without such a program.

export interface Program {
  /** The default name of the service. */
  readonly name: string;
  /** The manifest fields for the command and its source. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** `server.js with node`: what follows "runs". */
  readonly description: string;
  /**
   * `PORT` if the program listens on the port that the agent assigns, or a fixed number (for a container, the
   * inner port). Undefined if it does not appear to listen.
   */
  readonly port: 'PORT' | number | undefined;
  /** What the user should know, one sentence each. */
  readonly notes: readonly string[];
  /** How a directory with a Dockerfile would run without it. */
  readonly asProcess?: Program | undefined;
}

export const isContainer = ({ fields }: Program): boolean =>
  (fields['image'] ?? fields['dockerfile']) !== undefined;
