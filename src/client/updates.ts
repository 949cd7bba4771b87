// The requests that update an app, and that undo a change with its data.

import type { DataUndoPlan, UpdateBody } from '../features/updates/schema.ts';
import { OrionError } from '../lib/errors.ts';
import { appNameOf } from '../model/apps.ts';
import type { Service } from '../model/objects.ts';
import type { UpdateResult, UpdateRun } from '../model/services/update-schema.ts';
import type { Connection } from './connection.ts';
import { pause } from './pause.ts';
import { appPath, jsonBody, keyOf, queryText } from './request-parts.ts';
import { pollThroughOutages, type WaitOptions } from './volume.ts';

export interface UpdateOptions extends Omit<WaitOptions, 'onProgress'> {
  /** Called for each poll while it lasts. */
  readonly onProgress?: ((run: UpdateRun) => void) | undefined;
}

const pollMs = 500;

/** Methods that wait return the result, also that of a failure. They throw if nothing has begun. */
export class AppUpdatesClient {
  readonly #connection: Connection;
  readonly #name: string;

  constructor(connection: Connection, name: string) {
    this.#connection = connection;
    this.#name = name;
  }

  /** Returns the id for {@link wait}. */
  async start({ images, trial, ...options }: UpdateBody & UpdateOptions = {}): Promise<string> {
    return this.#begin('update', { images, trial }, options);
  }

  async planUndo(revision?: number): Promise<DataUndoPlan> {
    const path = `${appPath(this.#name)}/undo-with-data${queryText({ revision })}`;
    return this.#connection.json({ method: 'GET', path });
  }

  /** Returns to the images and the data from before the last change, or of `revision`. Returns the id for {@link wait}. */
  async undo({
    revision,
    ...options
  }: { readonly revision?: number | undefined } & UpdateOptions = {}): Promise<string> {
    return this.#begin('undo-with-data', { revision }, options);
  }

  async wait(id: string, options: UpdateOptions = {}): Promise<UpdateResult> {
    const work = `The update of the app "${this.#name}"`;
    const path = `/api/services${queryText({ fieldSelector: `metadata.owner=${this.#name}` })}`;
    for (;;) {
      const { items } = await pollThroughOutages<{ items: Service[] }>(this.#connection, path, work, options);
      const updates = items.flatMap((one) => (appNameOf(one) === this.#name && one.status.update) || []);
      const result = updates.find((one) => one.result?.id === id)?.result;
      if (result !== undefined) return result;
      const run = updates.find((one) => one.run?.id === id)?.run;
      if (run === undefined)
        throw new OrionError('OUTCOME_UNKNOWN', `${work} has ended, and its result is gone.`);
      options.onProgress?.(run);
      await pause(pollMs);
    }
  }

  async #begin(verb: string, body: object, options: UpdateOptions): Promise<string> {
    const path = `${appPath(this.#name)}/${verb}`;
    const request = { method: 'POST', path, ...jsonBody(body), ...keyOf(options) } as const;
    return (await this.#connection.json<{ id: string }>(request)).id;
  }
}
