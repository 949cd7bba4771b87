// Stops an app while its volumes are copied, and starts it again if that fails.

import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import { type AppMembers, membersOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { readApp } from '../../apps.ts';
import { stopApp } from '../apps/actions.ts';

const pollMs = 250;
/** In addition to the grace periods of the app. */
const stopMs = 120_000;

interface Stopping {
  readonly client: OrionClient;
  readonly say: (text: string) => void;
  /** Shows what the command is doing, or that it has ended. */
  readonly step: (text?: string) => void;
  readonly signal: AbortSignal;
}

const revisionsOf = (all: readonly Service[]): string => all.map(({ status }) => status.revision).join();
const generationsOf = (all: readonly Service[]): string =>
  all.map(({ metadata }) => metadata.generation).join();

/** `work` gets a function that throws if the app has been changed or started since its stop. */
export async function whileStopped(
  app: AppMembers,
  { client, say, step, signal }: Stopping,
  work: (assertUntouched: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const running = app.services.filter(({ spec }) => spec.stopped !== true);
  signal.throwIfAborted();
  try {
    const { services, warnings } = await stopApp(client, app, { ejecting: true });
    for (const warning of warnings) say(`warning: ${warning}`);
    if (running.length > 0)
      step(`stopping app/${app.name}; if this command is killed: orion start app/${app.name}`);
    await waitForEnd(client, app, signal);
    await work(async () => {
      const now = (await readApp(client, app.name)).services;
      if (revisionsOf(now) !== revisionsOf(app.services) || generationsOf(now) !== generationsOf(services))
        throw new OrionError('CONFLICT', `app/${app.name} was changed during the copy: try again.`);
    });
    step();
  } catch (error) {
    step();
    try {
      if (running.length === app.services.length) await client.startApp(app.name);
      else for (const { metadata } of running) await client.start(metadata.name);
      if (running.length > 0) say(`app/${app.name} starts again`);
    } catch (cause) {
      say(`warning: run \`orion start app/${app.name}\`: ${messageOf(cause)}`);
    }
    throw error;
  }
}

async function waitForEnd(client: OrionClient, app: AppMembers, signal: AbortSignal): Promise<void> {
  const members = membersOf(app);
  const names = new Set(members.map(serviceNameOfMember));
  const isLeft = (one: Assignment): boolean => names.has(one.spec.service) && isReserving(one);
  const untilMs = members.reduce(
    (sum, { spec }) => sum + spec.stop.graceSeconds * 1_000,
    performance.now() + stopMs,
  );
  for (;;) {
    signal.throwIfAborted();
    const left = (await client.listAll('assignments')).items.find(isLeft)?.spec;
    if (left === undefined) return;
    if (performance.now() > untilMs)
      throw new OrionError(
        'CONFLICT',
        `${left.service} has not ended on ${left.node}: see \`orion why ${left.service}\`.`,
      );
    await sleep(pollMs);
  }
}
