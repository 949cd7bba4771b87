// `orion queue push`: one message, or one for each line of a file.

import { Option } from 'clipanion';
import { queueLimits } from '../../../features/queues/limits.ts';
import type { PushBody } from '../../../features/queues/schema.ts';
import { OrionError } from '../../../lib/errors.ts';
import { textOfFile, textOfInput } from '../../../project/input-text.ts';
import { parseCount } from '../../arguments.ts';
import { category, inRange, QueueCommand, secondsOf } from './queue.ts';

export class QueuePushCommand extends QueueCommand {
  static override paths = [['queue', 'push']];
  static override usage = {
    category,
    description: 'Add a message to a queue, and print its id.',
    details: 'The first message creates the queue. Consumers get the text unchanged.',
    examples: [
      ['Push one message', `$0 queue push mail '{"to": "ada@example.org"}'`],
      ['Push one message per line', 'ls *.jpg | $0 queue push resize --lines -f -'],
    ] as [string, string][],
  };

  text = Option.String({ name: 'TEXT', required: false });
  file = Option.String('-f,--file', { description: 'Read the text from a file; - is standard input' });
  lines = Option.Boolean('--lines', false, { description: 'Push each line that is not empty as a message' });
  priority = Option.String('--priority', '0', {
    description: 'Higher priorities are delivered first (default: 0; negative: --priority=-1)',
  });
  retries = Option.String('--retries', String(queueLimits.retries), {
    description: `Deliveries after the first one (default: ${queueLimits.retries})`,
  });
  delay = Option.String('--delay', '0', { description: 'Deliver it only after this time: 30s, 5m, 1h' });

  protected override async run(): Promise<void> {
    if (!/^-?\d+$/.test(this.priority)) {
      throw new OrionError('USAGE', `--priority is a whole number, not "${this.priority}"`);
    }
    const { priorityMax, retriesMax, timerSecondsMax } = queueLimits;
    const options = {
      priority: inRange(Number(this.priority), '--priority', [-priorityMax, priorityMax]),
      retries: inRange(parseCount(this.retries, '--retries'), '--retries', [0, retriesMax]),
      delaySeconds: secondsOf(this.delay, '--delay', [0, timerSecondsMax]),
    };
    const text = await this.#given();
    const ids = this.lines ? await this.#pushLines(text, options) : [await this.queue().push(text, options)];
    await this.show(this.lines ? { ids } : { id: ids[0] }, {
      table: () => ids.map((id) => `${id}\n`).join(''),
      names: () => ids,
    });
  }

  async #given(): Promise<string> {
    const { text, file } = this;
    if (text !== undefined && file === undefined) return text;
    if (text !== undefined || file === undefined)
      throw new OrionError('USAGE', 'give either TEXT or -f FILE');
    return file === '-' ? textOfInput(this.context.stdin) : textOfFile(file);
  }

  async #pushLines(text: string, options: Omit<PushBody, 'data'>): Promise<readonly string[]> {
    const ids: string[] = [];
    try {
      for (const batch of batchesOf(text)) {
        ids.push(...(await this.queue().pushBatch(batch.map((data) => Object.assign({ data }, options)))));
      }
    } catch (error) {
      if (ids.length > 0) this.say(`The first ${ids.length} messages were pushed.`);
      throw error;
    }
    return ids;
  }
}

/** The lines of `text`, in groups that fit one request. Throws TOO_LARGE before anything is pushed. */
function batchesOf(text: string): readonly (readonly string[])[] {
  const batches: { lines: string[]; bytes: number }[] = [];
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    if (line === '') continue;
    const bytes = Buffer.byteLength(JSON.stringify(line));
    if (bytes > queueLimits.messageBytesMax) {
      throw new OrionError(
        'TOO_LARGE',
        `line ${at + 1} has ${bytes} bytes, and the limit is ${queueLimits.messageBytesMax}`,
      );
    }
    const last = batches.at(-1);
    if (
      last === undefined ||
      last.lines.length === queueLimits.batchMessagesMax ||
      last.bytes + bytes > queueLimits.batchBytesMax
    ) {
      batches.push({ lines: [line], bytes });
    } else {
      last.lines.push(line);
      last.bytes += bytes;
    }
  }
  return batches.map(({ lines }) => lines);
}
