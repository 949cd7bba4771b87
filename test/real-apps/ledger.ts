// Remembers what each app has acknowledged, and compares that with what it has.

import assert from 'node:assert/strict';
import { messageOf } from '../../src/lib/errors.ts';
import { until } from '../e2e/until.ts';
import type { Data, RealApp, Site } from './app.ts';

/** Long enough for a failover. */
const readyTimeoutMs = 300_000;

export const untilReady = (app: RealApp, site: Site): Promise<unknown> =>
  until(`${app.name} responds at ${site.address}`, () => app.probe(site).then(() => true), readyTimeoutMs);

export class Ledger {
  readonly #written: Map<RealApp, Data>;

  constructor(written: Iterable<[RealApp, Data]> = []) {
    this.#written = new Map(written);
  }

  /** Later writes do not change the copy. */
  copy(): Ledger {
    return new Ledger(this.#written);
  }

  /** The app has the data of `earlier` again. */
  revert(app: RealApp, earlier: Ledger): void {
    this.#written.set(app, earlier.#written.get(app) ?? assert.fail('nothing was written'));
  }

  /** Waits for an empty app, sets it up, and writes the first batch. */
  async begin(app: RealApp, site: Site, batch: string): Promise<void> {
    await untilReady(app, site);
    await app.setUp?.(site);
    this.#written.set(app, await app.write(site, batch));
  }

  async write(app: RealApp, site: Site, batch: string): Promise<void> {
    this.#written.set(app, { ...this.#written.get(app), ...(await app.write(site, batch)) });
  }

  /** Once the app responds, its checks must pass at the first attempt. It must have exactly what was written. */
  async assertIntact(app: RealApp, site: Site): Promise<void> {
    await untilReady(app, site);
    for (const check of app.checks)
      await check.run(site).catch((error: unknown) => assert.fail(`${check.name}: ${messageOf(error)}`));
    const written = this.#written.get(app) ?? assert.fail('nothing was written');
    assert.deepEqual(await app.read(site), written);
  }
}
