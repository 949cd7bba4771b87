// The steps from a new cluster to one that survives the loss of a machine. The panel goes away once all are done.

import type { VNode } from 'preact';
import { namesText } from '../../src/views/explain/loss.ts';
import type { World } from '../../src/views/model/world.ts';
import { printable } from '../../src/views/text.ts';
import type { Command } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { may, useSession } from '../session/session.ts';
import { useSignal } from '../signal.ts';
import { Panel } from '../ui/parts.tsx';
import { preference } from '../ui/preference.ts';
import { Badge } from '../ui/text.tsx';
import { setupCommands } from './setup/commands.tsx';

interface Step {
  readonly text: string;
  /** A form, or a command line. Absent: the step is done. */
  readonly next?: Command | string;
  /** A cluster of one or two machines is complete without it. */
  readonly isOptional?: boolean;
}

/** Not every cluster can take each step: rented servers have no shared address. */
const checklist = preference('checklist', 'open');

const secureFirst: Step = {
  text: 'This needs a secure cluster. Secure it first:',
  next: 'orion cluster lock',
};

function voterStep({ cluster }: World, isSecure: boolean): Step {
  const voters = cluster?.quorum.voters ?? 0;
  const missing = 3 - (cluster?.peers.length ?? 0);
  if (voters >= 3) return { text: `${voters} peers vote.` };
  if (missing <= 0)
    return { text: 'The new peers vote once they have caught up.', next: 'orion cluster status' };
  if (!isSecure) return secureFirst;
  return {
    text: `Optional: ${missing > 1 ? 'a second machine adds copies, and ' : ''}a third, or a witness (--witness), adds automatic failover. This prints the line to run on it:`,
    next: 'orion cluster invite --install',
    isOptional: true,
  };
}

function addressStep({ objects, nodes }: World): Step {
  const [shared] = objects.Address.values();
  if (shared === undefined)
    return {
      text: 'One IP address for your router, which follows a healthy machine.',
      next: setupCommands.address,
      isOptional: nodes.size === 1,
    };
  const { spec, status } = shared;
  if (status.state === 'active') return { text: `${spec.address} is on ${status.holder}.` };
  return { text: `No node holds ${spec.address} yet.`, next: 'orion describe address shared' };
}

function backupStep({ objects }: World, isSecure: boolean): Step {
  if (!isSecure) return secureFirst;
  if (objects.BackupTarget.size === 0)
    return { text: 'A place for backups outside these machines.', next: setupCommands.target };
  const target = [...objects.BackupTarget.values()].find(({ status }) => status.isDefault);
  if (target !== undefined)
    return { text: `Apps are backed up to ${target.metadata.name}, also later ones.` };
  return { text: 'No target is the default, so a new app has no backup.', next: setupCommands.volumes };
}

function channelStep({ objects }: World): Step {
  const channels = [...objects.Channel.values()].filter(({ spec }) => spec.heartbeat === undefined);
  const working = channels.filter(({ status }) => status.failure === undefined);
  if (working.length > 0)
    return { text: `Alerts go to ${namesText(working.map(({ metadata }) => `channel/${metadata.name}`))}.` };
  const [failing] = channels;
  const text =
    failing === undefined
      ? 'Get a message when a machine or an app fails.'
      : `${failing.metadata.name} fails: ${failing.status.failure?.message}`;
  return { text, next: setupCommands.channel };
}

const steps = {
  'Three voters': voterStep,
  'Shared address': addressStep,
  'Backup target': backupStep,
  'Alert channel': channelStep,
};

export function Checklist(): VNode | null {
  const { world } = store;
  const { isLocked } = useSession();
  const isFolded = useSignal(checklist) === 'folded';
  const all = Object.entries(steps).map(([title, step]) => [title, step(world, isLocked)] as const);
  const done = all.filter(([, { next }]) => next === undefined).length;
  const isComplete = all.every(([, { next, isOptional }]) => next === undefined || isOptional);
  if (world.cluster === undefined || isComplete || !may('admin')) return null;
  const progress = (
    <span class="row small dim">
      {done} of {all.length} done
      <button aria-expanded={!isFolded} onClick={() => checklist.set(isFolded ? 'open' : 'folded')}>
        {isFolded ? 'Show steps' : 'Hide steps'}
      </button>
    </span>
  );
  return (
    <Panel title="Finish the setup" aside={progress}>
      {!isFolded && (
        <ol class="checklist">
          {all.map(([title, { text, next }]) => (
            <li key={title}>
              <h3>{title}</h3>
              <p class="dim small">{printable(text)}</p>
              {next === undefined && <Badge text="Done" tone="good" />}
              {typeof next === 'string' && <code>{next}</code>}
              {typeof next === 'object' && <button onClick={next.run}>{next.label}</button>}
            </li>
          ))}
        </ol>
      )}
    </Panel>
  );
}
