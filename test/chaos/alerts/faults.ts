// The faults of the scenario `alerts`. Each records the incident that it must cause, and lasts until the webhook has that message.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { MiB } from '../../../src/lib/limits.ts';
import type { Daemon } from '../daemon.ts';
import type { Fault, Injection, Stage } from '../faults/fault.ts';
import { kill, processFaults } from '../faults/machine.ts';
import { type EntryOf, nowMs } from '../history.ts';
import type { Alerting } from './alerting.ts';

type Expected = Pick<EntryOf<'cause'>, 'alert' | 'subject' | 'affects'>;
type Cause = Expected & Pick<Injection, 'heal'>;

const leaderKills = 20;
/** After the message, so that the consequences of the fault have time to send messages of their own. */
const lingerMs = 20_000;

/** `meanwhile` runs after the injection and after the healing, before the wait for each message. */
async function begin(stage: Stage, inject: () => Promise<Cause>, meanwhile?: () => Promise<void>) {
  const alerting = stage.alerting();
  const beginMs = nowMs();
  const { heal, ...expected } = await inject();
  await meanwhile?.();
  await alerting.untilMessage(expected.alert, 'firing', beginMs);
  const end = async (): Promise<void> => {
    const healedMs = nowMs();
    await heal();
    await meanwhile?.();
    await alerting.untilMessage(expected.alert, 'resolved', beginMs);
    alerting.history.push({ kind: 'cause', ...expected, beginMs, healedMs, endMs: nowMs() });
  };
  return { alert: expected.alert, end };
}

const causing = (
  inject: (stage: Stage) => Promise<Cause>,
  hold = ({ fleet }: Stage) => fleet.sleep(lingerMs),
): Fault => ({
  needs: ['alerts'],
  async inject(stage) {
    const { alert, end } = await begin(stage, () => inject(stage));
    return {
      target: alert,
      onFault: () => hold(stage),
      heal: () => end().then(() => stage.alerting().untilSettled()),
    };
  },
});

const breaking =
  (part: Parameters<Alerting['setBroken']>[0], alert: string) =>
  async ({ alerting }: Stage): Promise<Cause> => {
    await alerting().setBroken(part, true);
    return { alert, subject: part === 'nas' ? '' : part, heal: () => alerting().setBroken(part, false) };
  };

const fillingDisk = (alert: string, choose: (stage: Stage) => Daemon): Fault => ({
  ...causing(async (stage) => {
    const { fleet } = stage;
    const { id, host } = choose(stage);
    // The disk shrinks to its content. An agent has so little that a few deleted files would free a tenth of it.
    writeFileSync(join(fleet.machines.diskOf(host), 'ballast'), Buffer.alloc(4 * MiB));
    return {
      alert,
      subject: id,
      heal: await fleet.until('the disk is full', () => fleet.machines.fillDisk(host)),
    };
  }),
  needs: ['alerts', 'tmpfs'],
});

/** Each kill comes at a random moment while the alert `nas` fires or resolves. */
async function killLeaders(stage: Stage): Promise<void> {
  const { fleet, prng, alerting } = stage;
  const killLeader = async (): Promise<void> => {
    await fleet.sleep(prng.int({ from: 0, to: 8_000 }));
    const leader = await fleet.untilHealthy([]); // One node is dead throughout.
    await leader.kill();
    alerting().history.push({ kind: 'leader-kill', atMs: nowMs() });
    leader.start();
  };
  for (let kills = 0; kills < leaderKills; kills += 2) {
    const { end } = await begin(stage, () => breaking('nas', 'nas')(stage), killLeader);
    await end();
  }
}

async function crashNode({ fleet }: Stage): Promise<Cause> {
  const agent = present(fleet.agents[2], 'the service pinned runs on the third node');
  await fleet.crashNode(agent);
  return { alert: 'node-down', subject: agent.id, affects: 'service/pinned', heal: () => agent.start() };
}

export const alertFaults = {
  'dead-node': causing(crashNode),
  'dead-peer': causing(async ({ leader }) => ({
    alert: 'peer-down',
    subject: leader.id,
    affects: 'cluster/quorum',
    heal: (await kill(leader)).heal,
  })),
  'dead-majority': {
    ...causing(async (stage) => ({
      alert: 'no-quorum',
      heal: (await processFaults['kill-majority'].inject(stage)).heal,
    })),
    stopsWrites: true,
  },
  'crashing-service': causing(breaking('crasher', 'crash-loop')),
  'unready-service': causing(breaking('unready', 'service-unavailable')),
  'failing-run': causing(breaking('nightly', 'run-failed')),
  'failing-target': causing(breaking('nas', 'nas')),
  'failing-rollout': causing(async ({ alerting, prng }) => {
    await alerting().apply('exit 1');
    return {
      alert: 'rollout-failed',
      subject: 'rolling',
      heal: () => alerting().apply(`sleep 86400 # ${prng.next()}`),
    };
  }),
  'full-node-disk': fillingDisk('disk-filling', ({ node }) => node()),
  'full-peer-disk': fillingDisk('peer-disk-full', ({ followers }) => followers[0]),
  'twenty-leaders': causing(crashNode, killLeaders),
} satisfies Record<string, Fault>;
