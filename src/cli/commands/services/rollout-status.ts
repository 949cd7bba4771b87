// `orion rollout status NAME…`: shows or follows the progress of rollouts.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Rollout } from '../../../model/services/rollout.ts';
import { findApp } from '../../apps.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { renderTable, type TableStyle } from '../../output/table.ts';
import { FollowCommand } from './follow-command.ts';
import { rolloutsNow, rolloutTones } from './rollout-follow.ts';

export class RolloutStatusCommand extends FollowCommand {
  static override paths = [['rollout', 'status']];
  static override usage = {
    category: 'Apps',
    description: 'Follow the rollouts of services or apps until they are done.',
    details:
      'Exits with status 0 when every replica has the current revision, and with 1 if a rollout fails or takes longer than --timeout. --no-wait shows the current status, and exits with 1 only if a rollout has failed.',
    examples: [
      ['Wait for a rollout', '$0 rollout status hello'],
      ['Print the current status as JSON', '$0 rollout status hello web --no-wait -o json'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME', required: 1 });

  protected override async run(): Promise<void> {
    const client = this.client();
    const names = await servicesIn(client, this.names);
    const waits = this.wait ?? true;
    await this.sayTraces(client, names);
    const seen = waits ? (await this.follow(client, names)).rollouts : await rolloutsNow(client, names);
    const rollouts = [...seen.values()].filter((one) => one !== undefined);
    if (!waits && rollouts.some(({ state }) => state === 'failed')) this.exitCode = exitFailed;
    await this.show(rollouts, {
      table: renderRollouts,
      names: (all) => all.map(({ service }) => objectName('service', service)),
    });
  }
}

/** Replaces each app by its services. Throws `NOT_FOUND`. */
async function servicesIn(client: OrionClient, given: readonly string[]): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const [text, rollout] of await rolloutsNow(client, given)) {
    const app = rollout === undefined ? await findApp(client, text, ['Service']) : undefined;
    if ((rollout ?? app) === undefined) throw new OrionError('NOT_FOUND', `There is no service "${text}".`);
    for (const name of app?.services.map(({ metadata }) => metadata.name) ?? [text]) names.add(name);
  }
  return [...names];
}

function renderRollouts(rollouts: readonly Rollout[], style: TableStyle): string {
  return renderTable<Rollout>(
    [
      { title: 'SERVICE', cell: (one) => one.service },
      { title: 'REVISION', cell: (one) => String(one.revision) },
      { title: 'STATE', cell: (one) => one.state, tone: (one) => rolloutTones[one.state] },
      { title: 'DESIRED', cell: (one) => String(one.desired), leaves: 1 },
      { title: 'UPDATED', cell: (one) => String(one.updated), leaves: 2 },
      { title: 'READY', cell: (one) => String(one.ready) },
      { title: 'OLD', cell: (one) => String(one.old), leaves: 3 },
      { title: 'MESSAGE', cell: (one) => one.message, isMessage: true },
    ],
    rollouts,
    style,
  );
}
