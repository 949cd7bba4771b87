// The steps from a new cluster to one that survives the loss of a machine. A step is done only while the cluster reports that it works.

import { addressName } from '../model/network/shared-address.ts';
import type { BackupTarget } from '../model/objects.ts';
import { defaultTargetOf, sheetProblemAt, targetProblems } from '../model/volumes/targets.ts';
import { namesText } from './explain/loss.ts';
import { appsWithLeftOutData } from './explain/unsaved-status.ts';
import { type Ref, refOf } from './model/refs.ts';
import type { World } from './model/world.ts';

export type SetupForm = 'address' | 'target' | 'volumes' | 'sheet' | 'channel';

export type NextStep =
  | { readonly kind: 'done' }
  /** For an earlier step, or for the cluster. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'command'; readonly line: string }
  | { readonly kind: 'form'; readonly form: SetupForm }
  /** The object exists, and is not known to work. */
  | { readonly kind: 'repair'; readonly ref: Ref };

interface Progress {
  readonly text: string;
  readonly next: NextStep;
  /** A cluster of one or two machines is complete without it. */
  readonly isOptional?: boolean;
}

export interface SetupStep extends Progress {
  readonly title: string;
}

const done: NextStep = { kind: 'done' };
const command = (line: string): NextStep => ({ kind: 'command', line });
const form = (name: SetupForm): NextStep => ({ kind: 'form', form: name });

const secureFirst: Progress = {
  text: 'This needs a secure cluster. Secure it first:',
  next: command('orion cluster lock'),
};

export const setupStepsOf = (world: World, isSecure: boolean): readonly SetupStep[] => [
  { title: 'Three voters', ...voterStep(world, isSecure) },
  { title: 'Shared address', ...addressStep(world) },
  { title: 'Backup target', ...(isSecure ? backupStep(world) : secureFirst) },
  { title: 'Recovery sheet', ...sheetStep([...world.objects.BackupTarget.values()]) },
  { title: 'Alert channel', ...channelStep(world) },
];

function voterStep({ cluster }: World, isSecure: boolean): Progress {
  const voters = cluster?.quorum.voters ?? 0;
  const missing = 3 - (cluster?.peers.length ?? 0);
  if (voters >= 3) return { text: `${voters} peers vote.`, next: done };
  if (missing <= 0) return { text: 'The new peers vote once they have caught up.', next: { kind: 'wait' } };
  if (!isSecure) return secureFirst;
  return {
    text: `Optional: ${missing > 1 ? 'a second machine adds copies, and ' : ''}a third, or a witness (--witness), adds automatic failover. This prints the line to run on it:`,
    next: command('orion cluster invite --install'),
    isOptional: true,
  };
}

function addressStep({ objects, nodes }: World): Progress {
  const shared = objects.Address.get(addressName);
  if (shared === undefined)
    return {
      text: 'One IP address for your router, which follows a healthy machine.',
      next: form('address'),
      isOptional: nodes.size === 1,
    };
  const { spec, status } = shared;
  if (status.state === 'active') return { text: `${spec.address} is on ${status.holder}.`, next: done };
  return {
    text: `No node holds ${spec.address} yet: \`orion describe address shared\` shows why.`,
    next: { kind: 'wait' },
  };
}

function backupStep(world: World): Progress {
  const { BackupTarget: targets } = world.objects;
  if (targets.size === 0)
    return { text: 'A place for backups outside these machines.', next: form('target') };
  const target = defaultTargetOf(targets.values());
  if (target === undefined)
    return { text: 'No target is the default, so a new app has no backup.', next: form('volumes') };
  const { name } = target.metadata;
  const [problem] = targetProblems(target);
  const repair = { kind: 'repair', ref: refOf(target) } as const;
  if (problem !== undefined) return { text: `${problem}.`, next: repair };
  if (target.status.identity === undefined)
    return { text: `The target ${name} has not passed a test yet.`, next: repair };
  const partly = appsWithLeftOutData(world);
  const gap =
    partly.length === 0 ? '' : ` No backup has the data outside of volumes of ${namesText(partly)}.`;
  return { text: `The target ${name} works, and gets daily backups, also of later apps.${gap}`, next: done };
}

function sheetStep(targets: readonly BackupTarget[]): Progress {
  const purpose = 'It brings everything back after the loss of all machines.';
  const problem = sheetProblemAt(targets);
  if (problem?.kind === 'outdated') return { text: `${problem.message}.`, next: form('sheet') };
  const time = targets.find(({ status }) => status.sheet !== undefined)?.status.sheet?.time;
  if (time !== undefined) return { text: `The sheet of ${time.slice(0, 10)} is current.`, next: done };
  return targets.some(({ status }) => status.identity !== undefined)
    ? { text: purpose, next: form('sheet') }
    : { text: `${purpose} It needs a backup target that works.`, next: { kind: 'wait' } };
}

function channelStep({ objects }: World): Progress {
  const channels = [...objects.Channel.values()].filter(({ spec }) => spec.heartbeat === undefined);
  const working = channels.filter(({ status }) => status.failure === undefined);
  if (working.length > 0)
    return { text: `Alerts go to ${namesText(working.map(({ metadata }) => metadata.name))}.`, next: done };
  const [failing] = channels;
  if (failing === undefined)
    return { text: 'Get a message when a machine or an app fails.', next: form('channel') };
  return {
    text: `The channel ${failing.metadata.name} fails: ${failing.status.failure?.message}`,
    next: { kind: 'repair', ref: refOf(failing) },
  };
}
