// `orion queue ls|peek|dead|next|ack|requeue|purge`: inspects and consumes queues.

import { Option } from 'clipanion';
import type { QueueClient } from '../../../client/queue.ts';
import { queueLimits } from '../../../features/queues/limits.ts';
import type { Message, Queue } from '../../../features/queues/schema.ts';
import { parseDuration } from '../../../lib/duration.ts';
import { OrionError } from '../../../lib/errors.ts';
import { dataText } from '../../../model/jobs/queue-records.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import { ageOf } from '../../../views/text.ts';
import { parseCount } from '../../arguments.ts';
import { confirm } from '../../confirm.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type Column, renderTable } from '../../output/table.ts';

export const category = 'Queues';

type Range = readonly [min: number, max: number];

/** Throws USAGE, which names the option: the peer would name the field of its request. */
export function inRange(value: number, option: string, [min, max]: Range, unit = ''): number {
  if (value >= min && value <= max) return value;
  throw new OrionError('USAGE', `${option} is from ${min} to ${max}${unit}, not ${value}`);
}

export const secondsOf = (text: string, option: string, range: Range): number =>
  inRange(Math.ceil(parseDuration(text, option) / 1_000), option, range, ' seconds');

const queueColumns: readonly Column<Queue>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'READY', cell: ({ ready }) => String(ready) },
  { title: 'HIDDEN', cell: ({ hidden }) => String(hidden) },
  { title: 'DELAYED', cell: ({ delayed }) => String(delayed) },
  { title: 'DEAD', cell: ({ dead }) => String(dead), tone: ({ dead }) => (dead > 0 ? 'bad' : undefined) },
];

const messageColumns: readonly Column<Message>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'STATE', cell: ({ state }) => state },
  { title: 'PRIORITY', cell: ({ priority }) => String(priority) },
  { title: 'ATTEMPTS', cell: ({ attempts, retries }) => `${attempts}/${retries + 1}` },
  { title: 'AGE', cell: ({ createdAt }) => ageOf(createdAt, Date.now()) },
  { title: 'REASON', cell: ({ reason = '' }) => reason, isCut: true },
  { title: 'DATA', cell: ({ data }) => dataText(data), isCut: true },
];

export class QueueListCommand extends OutputCommand {
  static override paths = [['queue', 'ls']];
  static override usage = { category, description: 'List the queues that have messages.' };

  protected override async run(): Promise<void> {
    const list = { items: await this.client().queues() };
    await this.show(list, {
      table: ({ items }, style) => renderTable(queueColumns, items, style),
      names: ({ items }) => items.map(({ name }) => name),
    });
  }
}

export abstract class QueueCommand extends OutputCommand {
  name = Option.String({ name: 'NAME' });

  protected queue(): QueueClient {
    if (!namePattern.test(this.name))
      throw new OrionError('USAGE', `"${this.name}" cannot name a queue: ${nameRule}`);
    return this.client().queue(this.name);
  }

  protected async showCount(count: number, action: string): Promise<void> {
    const text = `queue/${this.name}: ${count} ${count === 1 ? 'message' : 'messages'} ${action}\n`;
    await this.show({ count }, { table: () => text, names: () => [this.name] });
  }
}

abstract class MessageListCommand extends QueueCommand {
  limit = Option.String('--limit', String(queueLimits.listed), {
    description: `How many to list (default: ${queueLimits.listed})`,
  });
  offset = Option.String('--offset', '0', { description: 'How many to skip' });
  protected override showsData = true;

  protected async list(which: 'peek' | 'dead'): Promise<void> {
    const page = {
      limit: inRange(parseCount(this.limit, '--limit'), '--limit', [1, queueLimits.listedMax]),
      offset: inRange(parseCount(this.offset, '--offset'), '--offset', [0, queueLimits.queueMax.messages]),
    };
    const list = await this.queue()[which](page);
    await this.show(list, {
      table: ({ items }, style) => renderTable(messageColumns, items, style),
      names: ({ items }) => items.map(({ id }) => id),
    });
    if (list.remaining > 0)
      this.say(`${list.remaining} more: continue with --offset ${page.offset + page.limit}`);
  }
}

export class QueuePeekCommand extends MessageListCommand {
  static override paths = [['queue', 'peek']];
  static override usage = { category, description: 'List the messages of a queue without taking them.' };

  protected override async run(): Promise<void> {
    await this.list('peek');
  }
}

export class QueueDeadCommand extends MessageListCommand {
  static override paths = [['queue', 'dead']];
  static override usage = { category, description: 'List the dead letters of a queue, and why they failed.' };

  protected override async run(): Promise<void> {
    await this.list('dead');
  }
}

export class QueueNextCommand extends QueueCommand {
  static override paths = [['queue', 'next']];
  static override usage = {
    category,
    description: 'Take the next message, and print its id and then its data.',
    details:
      'The message returns to the queue unless `orion queue ack` deletes it in time. The command fails if no message is ready.',
  };

  wait = Option.String('--wait', '0', {
    description: `How long to wait for a message, up to ${queueLimits.waitSecondsMax}s`,
  });
  hide = Option.String('--hide', String(queueLimits.hideSeconds), {
    description: `How long to hide it from other consumers (default: ${queueLimits.hideSeconds}s)`,
  });

  protected override async run(): Promise<void> {
    const message = await this.queue().next({
      waitSeconds: secondsOf(this.wait, '--wait', [0, queueLimits.waitSecondsMax]),
      hideSeconds: secondsOf(this.hide, '--hide', [1, queueLimits.timerSecondsMax]),
    });
    if (message === undefined)
      throw new OrionError('NOT_FOUND', `The queue "${this.name}" has no ready message.`);
    await this.show(message, {
      table: ({ id, data }) => `${id}\n${dataText(data)}\n`,
      names: ({ id }) => [id],
    });
  }
}

export class QueueAckCommand extends QueueCommand {
  static override paths = [['queue', 'ack']];
  static override usage = { category, description: 'Acknowledge a message, which deletes it.' };

  id = Option.String({ name: 'ID' });

  protected override async run(): Promise<void> {
    if (!(await this.queue().ack(this.id)))
      throw new OrionError('NOT_FOUND', `The queue "${this.name}" has no message "${this.id}".`);
    await this.showCount(1, 'deleted');
  }
}

export class QueueRequeueCommand extends QueueCommand {
  static override paths = [['queue', 'requeue']];
  static override usage = { category, description: 'Deliver one dead letter again, or all of them.' };

  id = Option.String({ name: 'ID', required: false });

  protected override async run(): Promise<void> {
    await this.showCount(await this.queue().requeue(this.id), 'requeued');
  }
}

export class QueuePurgeCommand extends QueueCommand {
  static override paths = [['queue', 'purge']];
  static override usage = { category, description: 'Delete all messages of a queue.' };

  dead = Option.Boolean('--dead', false, { description: 'Delete only the dead letters' });
  yes = Option.Boolean('-y,--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const queue = this.queue();
    const { dead, name } = this;
    if (!this.yes)
      await confirm(
        this.context,
        `This deletes all ${dead ? 'dead letters' : 'messages'} of the queue "${name}"`,
      );
    await this.showCount(await queue.purge({ dead }), 'deleted');
  }
}
