// Records the places that agents report. Only a change enters the log, and a node without a report keeps its record.

import { placesAfterReport } from '../../model/volumes/places.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { same } from '../../server/state/same.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { PlaceCommand } from './schema.ts';

interface PlaceControllerOptions extends VolumeFacts {
  readonly propose: (term: number, command: PlaceCommand) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

export class PlaceController extends LeaderLoop {
  readonly #options: PlaceControllerOptions;

  constructor(options: PlaceControllerOptions) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, states, propose } = this.#options;
    for (const [name, { places }] of states.current) {
      const node = view.nodes.get(name);
      if (node === undefined || places === undefined) continue;
      if (!same(placesAfterReport(node, places, view.clusterId), node.status.places ?? []))
        return () => propose(term, { kind: 'node.places', fence: { term }, node: name, places });
    }
    return undefined;
  }
}
