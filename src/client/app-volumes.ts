// The requests that act on all volumes of an app. To copy, move or fail over an app, use one volume of each of its groups.

import type { Volume } from '../model/objects.ts';
import type {
  AppHistory,
  AppRestoreBody,
  AppRestoreStarted,
  AppWork,
} from '../model/volumes/history-schema.ts';
import type { Connection } from './connection.ts';
import { appPath, jsonBody, keyOf } from './request-parts.ts';
import { VolumeClient, type WaitOptions, type Work } from './volume.ts';

interface AppOptions<Started> extends WaitOptions {
  /** Called with the response, which also names the skipped volumes. */
  readonly onStart?: ((started: Started) => void) | undefined;
}

/** Methods that wait return the volumes that took part. They wait for all work, and then throw the first failure, as in `VolumeClient`. */
export class AppVolumesClient {
  readonly #connection: Connection;
  readonly #path: string;

  constructor(connection: Connection, name: string) {
    this.#connection = connection;
    this.#path = `${appPath(name)}/volumes`;
  }

  /** The backups of a group show one moment. */
  async backup(options: AppOptions<AppWork> = {}): Promise<readonly Volume[]> {
    return this.#perform('backup', {}, options);
  }

  /** Starts the app on its last backups, in isolation, and checks it. */
  async test(options: AppOptions<AppWork> = {}): Promise<readonly Volume[]> {
    return this.#perform('test', {}, options);
  }

  /** Restores one group of its volumes to one moment. */
  async restore({
    at,
    group,
    partial,
    withVersion,
    keepVersion,
    ...options
  }: AppRestoreBody & AppOptions<AppRestoreStarted> = {}): Promise<readonly Volume[]> {
    return this.#perform('restore', { at, group, partial, withVersion, keepVersion }, options);
  }

  /** Its moments, newest first. */
  async history(): Promise<AppHistory> {
    return this.#connection.json({ method: 'GET', path: `${this.#path}/history` });
  }

  async #perform<Started extends AppWork>(
    kind: Work['kind'],
    body: object,
    options: AppOptions<Started>,
  ): Promise<readonly Volume[]> {
    const started = await this.#connection.json<Started>({
      method: 'POST',
      path: `${this.#path}/${kind}`,
      ...jsonBody(body),
      ...keyOf(options),
    });
    options.onStart?.(started);
    const waits = started.work.map(({ volume, id }) =>
      new VolumeClient(this.#connection, volume).wait({ id, kind }, options),
    );
    await Promise.allSettled(waits);
    return Promise.all(waits);
  }
}
