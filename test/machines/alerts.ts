// Alerts on installed machines: a webhook outside the cluster, whose URL is a secret, hears of a dead machine.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { until } from '../e2e/until.ts';
import { first } from './fleet.ts';
import { hostAddress, type Machine, spawnInNetwork } from './machine.ts';

interface Message {
  readonly alert: string;
  readonly subject: string;
  readonly state: string;
  readonly summary: string;
}

const port = 9_099;

/** Prints each body as a line, and exits with the test. */
const receiver = `
  require('http').createServer(async (request, response) => {
    console.log(await require('stream/consumers').text(request));
    response.end();
  }).listen(${port}, '${hostAddress}');
  process.stdin.resume().on('end', process.exit);`;

const manifest = {
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name: 'monitoring' },
  spec: { channels: [{ name: 'hook', webhook: '${secrets.hook-url}' }] },
};

export type UntilSent = (alert: string, subject: Machine, state: 'firing' | 'resolved') => Promise<Message>;

/** Starts the webhook, and adds it to the cluster as a channel. Each message is printed. */
export async function addWebhook(): Promise<{ untilSent: UntilSent; stop: () => void }> {
  const messages: Message[] = [];
  const child = spawnInNetwork(process.execPath, '-e', receiver);
  createInterface(child.stdout).on('line', (line) => {
    const message = JSON.parse(line) as Message;
    messages.push(message);
    process.stdout.write(`  ${message.alert} ${message.state}: ${message.summary}\n`);
  });
  await first.type(`echo http://${hostAddress}:${port}/ | orion secret set hook-url -f -`);
  await first.type(`echo '${JSON.stringify(manifest)}' | orion apply -f -`);
  return {
    untilSent: (alert, { name }, state) =>
      until(
        `${alert} of ${name} is ${state}`,
        () =>
          messages.find((one) => one.alert === alert && one.subject === name && one.state === state) ??
          assert.fail(JSON.stringify(messages)),
        600_000,
      ),
    stop: () => child.stdin.end(),
  };
}

/** `lose` takes the machine down, and `recover` brings it back. */
export async function assertReported(
  machine: Machine,
  { lose, recover }: Record<'lose' | 'recover', () => Promise<unknown>>,
): Promise<void> {
  const { untilSent, stop } = await addWebhook();
  try {
    await lose();
    assert.match(
      (await untilSent('node-down', machine, 'firing')).summary,
      /one more loss ends the quorum.*service db/,
    );
    await recover();
    await untilSent('node-down', machine, 'resolved');
  } finally {
    stop();
  }
}
