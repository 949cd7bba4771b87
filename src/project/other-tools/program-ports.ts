// Gives imported programs the ports at which they were reached before.

import type { ServiceDraft } from '../../importing/draft.ts';
import type { Listening } from '../detect/listening.ts';

export class ProgramPorts {
  /** The name of the service that has each number. */
  readonly #taken = new Map<number, string>();

  /** `given`: the value that `PORT` had. */
  set(draft: ServiceDraft, { port, defaultPort }: Listening, given: number | undefined): void {
    const isFixed = typeof port === 'number';
    const number = isFixed ? port : (given ?? defaultPort);
    if (number === undefined && port === undefined) {
      return draft.note(
        'No port was found. If it listens, write ports: [{ name: http, publish: NUMBER }]; it then gets PORT.',
      );
    }
    const owner = number === undefined ? undefined : this.#taken.get(number);
    if (number === undefined || owner !== undefined) {
      const why = owner === undefined ? 'Its port is unknown' : `Port ${number} belongs to ${owner}`;
      const fix = isFixed
        ? 'change the port in the program'
        : 'it gets a free one in PORT. To reach it, add publish: NUMBER';
      draft.set('ports', [{ name: 'http' }]);
      return draft.add(owner === undefined || isFixed ? 'todo' : 'check', `${why}: ${fix}.`, 'ports');
    }
    this.#taken.set(number, draft.name);
    if (isFixed) {
      const text = `It always listens on port ${number}: a node runs at most one replica, and only these nodes serve the port.`;
      return draft.set('ports', [{ name: 'http', port: number }], text);
    }
    draft.set('ports', [{ name: 'http', publish: number }]);
    draft.note(
      `Every node serves it on port ${number}. Each replica must listen on its own port, which is in PORT.`,
      'ports',
    );
  }
}
