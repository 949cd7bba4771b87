// A channel, and a rule with an incident that was sent and one that is silenced. The subjects of the rule are queues.

import assert from 'node:assert/strict';
import type { OrionClient } from '../../../src/client/index.ts';
import { eventually } from '../installed.ts';
import { receiverUrl } from '../servers.ts';
import type { Site } from '../site.ts';
import { apply, type Sample } from './sample.ts';

interface Message {
  readonly alert: string;
  readonly subject: string;
  readonly state: string;
  readonly id: string;
}

export const rule = 'backlog';
const yearSeconds = 365 * 86_400;

async function fill(client: OrionClient, queue: string): Promise<void> {
  for (const message of [1, 2, 3]) await client.queue(queue).push(message);
}

const messagesAbout = ({ servers }: Site, queue: string): readonly Message[] =>
  servers
    .bodiesAt('/alerts')
    .map((body) => JSON.parse(body) as Message)
    .filter(({ alert, subject }) => alert === rule && subject === queue);

const untilSent = (site: Site, queue: string, wanted: string): Promise<Message> =>
  eventually(`the channel has "${wanted}" for ${queue}`, () =>
    messagesAbout(site, queue).find(({ state }) => state === wanted),
  );

export const alerts: Sample = {
  level: 3,

  async write(site, { build, client }) {
    await client.putSecret('channel-url', `${receiverUrl}/alerts`);
    await client.silence({ alert: rule, subject: 'quiet', forSeconds: yearSeconds });
    for (const queue of ['loud', 'quiet']) await fill(client, queue);
    await apply(site, build, 'monitoring', {
      channels: [{ name: 'phone', webhook: '${secrets.channel-url}' }],
      alerts: [{ name: rule, metric: 'queue.ready', above: 2 }],
    });
    await eventually('both incidents fire, and one was sent', async () => {
      const { incidents } = (await client.get('alerts', rule)).status;
      const firing = incidents.filter(({ state }) => state === 'firing');
      return firing.length === 2 && firing.some(({ sent }) => sent?.['phone'] === 'firing');
    });
    site.servers.forget('/alerts');
  },

  uses: {
    'the rule sends a new incident to the channel': async (site) => {
      await fill(site.client, 'later');
      await untilSent(site, 'later', 'firing');
    },
    'the silence holds an incident back until it ends': async (site) => {
      // That of a stored cluster ends by itself after a year.
      for (const { metadata } of (await site.client.listAll('silences')).items) {
        assert.deepEqual(messagesAbout(site, 'quiet'), []);
        await site.client.delete('silences', metadata.name);
      }
      await untilSent(site, 'quiet', 'firing');
    },
    'the firing incident is not sent again, and gets its resolution': async (site) => {
      const { incidents } = (await site.client.get('alerts', rule)).status;
      await site.client.delete('alerts', rule);
      await untilSent(site, 'loud', 'resolved');
      assert.deepEqual(
        messagesAbout(site, 'loud').map(({ id, state }) => ({ id, state })),
        [{ id: incidents.find(({ subject }) => subject === 'loud')?.id, state: 'resolved' }],
      );
    },
  },
};
