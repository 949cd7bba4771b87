// Waits until the jobs of stopped apps have ended, so that `orion stop --wait` returns only once nothing writes to their data.

import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import { type AppMembers, serviceNameOfMember } from '../../../model/apps.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { readApp } from '../../apps.ts';

const pollMs = 250;

/** `untilMs` is of `performance.now()`. Throws CONFLICT once it has passed. */
export async function waitForJobs(client: OrionClient, app: AppMembers, untilMs: number): Promise<void> {
  if (app.jobs.length === 0) return;
  const { jobs } = await readApp(client, app.name);
  const names = new Set(jobs.filter(({ status }) => status.stopped !== undefined).map(serviceNameOfMember));
  while (names.size > 0) {
    const { items } = await client.listAll('assignments');
    const left = items.find(
      (one) => names.has(one.spec.service) && one.spec.desired === 'stopped' && isReserving(one),
    );
    if (left === undefined) return;
    const { service, node } = left.spec;
    if (performance.now() > untilMs)
      throw new OrionError(
        'CONFLICT',
        `${service} has not ended on ${node} yet: see \`orion why ${service}\`.`,
      );
    await sleep(pollMs);
  }
}
