// Requests the rehearsal of an app, and waits for its result.

import { OrionError } from '../lib/errors.ts';
import type { Service } from '../model/objects.ts';
import type { Rehearsal } from '../model/services/rehearsal-schema.ts';
import type { Connection } from './connection.ts';
import { pause } from './pause.ts';
import { appPath, keyOf, queryText } from './request-parts.ts';
import { pollThroughOutages, type WaitOptions } from './volume.ts';

export interface RehearsalOptions extends Omit<WaitOptions, 'onProgress'> {
  /** Called for each poll while it lasts. */
  readonly onProgress?: ((activity: string) => void) | undefined;
}

const pollMs = 500;

export async function rehearseApp(
  connection: Connection,
  name: string,
  options: RehearsalOptions,
): Promise<Rehearsal> {
  const request = { method: 'POST', path: `${appPath(name)}/rehearse`, ...keyOf(options) } as const;
  // A later request takes the place of this one.
  const ids = new Set([(await connection.json<{ id: string }>(request)).id]);
  const work = `The rehearsal of the app "${name}"`;
  const path = `/api/services${queryText({ fieldSelector: `metadata.owner=${name}` })}`;
  for (;;) {
    const { items } = await pollThroughOutages<{ items: Service[] }>(connection, path, work, options);
    const { run, last } = items.find(({ status }) => status.rehearsal !== undefined)?.status.rehearsal ?? {};
    if (last !== undefined && ids.has(last.id)) {
      const { id: _id, revisions: _revisions, ...rehearsal } = last;
      return rehearsal;
    }
    if (run === undefined)
      throw new OrionError('OUTCOME_UNKNOWN', `${work} has ended, and its result is gone.`);
    ids.add(run.id);
    options.onProgress?.(run.activity ?? 'waiting for its turn');
    await pause(pollMs);
  }
}
