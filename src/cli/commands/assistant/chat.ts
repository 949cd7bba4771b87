// `orion chat MODEL [TEXT]`: talks to a model of the cluster through the API.

import { Option } from 'clipanion';
import { createInterface } from 'node:readline';
import { assistantLimits } from '../../../features/assistant/limits.ts';
import type { ChatMessage } from '../../../features/assistant/schema.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { isTerminal } from '../../is-terminal.ts';
import { ReplyCommand } from './reply-command.ts';

const inputCharsMax = 500_000;

export class ChatCommand extends ReplyCommand {
  static override paths = [['chat']];
  static override usage = {
    category: 'Apps',
    description: 'Talk to a model of the cluster.',
    details:
      'Needs no route, and wakes the model if it sleeps. Without TEXT, the message is standard input. On a terminal, each line continues the conversation, and Ctrl-D ends it.',
    examples: [
      ['Send one message', '$0 chat qwen3-8b "Say hello"'],
      ['Start a conversation', '$0 chat qwen3-8b'],
    ] as [string, string][],
  };

  model = Option.String({ name: 'MODEL' });
  words = Option.Rest({ name: 'TEXT' });

  protected override async run(): Promise<void> {
    if (this.words.length === 0 && isTerminal(this.context.stdin)) return this.#converse();
    const content = this.words.length > 0 ? this.words.join(' ') : await this.#readInput();
    if (content.trim() === '')
      throw new OrionError('USAGE', 'the message is empty: pass it as TEXT, or on standard input');
    await this.printReply({ model: this.model, messages: [{ role: 'user', content }] });
  }

  async #readInput(): Promise<string> {
    let text = '';
    for await (const chunk of this.context.stdin.setEncoding('utf8')) {
      text += chunk as string;
      if (text.length > inputCharsMax)
        throw new OrionError('USAGE', `the message exceeds ${inputCharsMax} characters: shorten it`);
    }
    return text;
  }

  async #converse(): Promise<void> {
    const { stdin, stderr } = this.context;
    let history: ChatMessage[] = [];
    stderr.write(`Chat with ${this.model}. Ctrl-D ends it.\n> `);
    for await (const content of createInterface({ input: stdin })) {
      if (content.trim() !== '') history = await this.#turn(history, content);
      stderr.write('> ');
    }
    stderr.write('\n');
  }

  /** A temporary failure keeps the conversation. */
  async #turn(history: ChatMessage[], content: string): Promise<ChatMessage[]> {
    const messages: ChatMessage[] = [
      ...history.slice(2 - assistantLimits.messagesMax),
      { role: 'user', content },
    ];
    try {
      return [
        ...messages,
        { role: 'assistant', content: await this.printReply({ model: this.model, messages }) },
      ];
    } catch (error) {
      if (isOrionError(error, 'NOT_FOUND', 'FORBIDDEN', 'UNAUTHENTICATED')) throw error;
      this.reportError(error);
      return history;
    }
  }
}
