// The view that caretakers (caretaker.ts) have of containers, whether those exist or only a file describes them.

import type { Care } from '../../model/services/care.ts';

export interface Described {
  /** Its name in the Compose file. */
  readonly service: string;
  readonly name: string;
  readonly image: string;
  readonly labels: Readonly<Record<string, string | undefined>>;
  /** Its arguments. */
  readonly words: readonly string[];
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** The targets of its mounts. */
  readonly mounts: readonly string[];
}

export interface Caretaker {
  readonly title: string;
  readonly duty: keyof Care;
  /** Undefined if it leaves the container alone. */
  readonly careOf: (container: Described) => Care | undefined;
}
