// Keeps a conversation on one replica, whose prompt cache then holds its earlier turns. With rendezvous hashing, all nodes agree
// without shared state, and the loss of a replica moves only its own conversations.

import { createHash } from 'node:crypto';
import type { Backend } from '../backends.ts';
import { decodeJson, type Field, jsonFields } from './fields.ts';
import { gatewayLimits } from './limits.ts';

const { fieldsMax, openingMessagesMax, messageEndBytes, promptStartBytes } = gatewayLimits;

const valueOf = (fields: readonly Field[], wanted: string): Buffer | undefined =>
  fields.find(({ name }) => name === wanted)?.value;

/** Hashes what each turn repeats: the messages up to the user's first, or the start of a prompt. Embeddings have neither. */
export async function conversationOf(request: readonly Field[]): Promise<string | undefined> {
  const hash = createHash('sha256');
  const messages = valueOf(request, 'messages') ?? valueOf(request, 'input');
  if (messages === undefined) {
    const prompt = valueOf(request, 'prompt');
    return prompt && hash.update(prompt.subarray(0, promptStartBytes)).digest('hex');
  }
  for (const { value } of await jsonFields(messages, openingMessagesMax)) {
    const message = await jsonFields(value, fieldsMax);
    const content = valueOf(message, 'content');
    if (content === undefined) return undefined;
    hash.update(content.subarray(0, messageEndBytes)).update(content.subarray(-messageEndBytes));
    if (decodeJson(valueOf(message, 'role')) === 'user') return hash.digest('hex');
  }
  return undefined;
}

export function favouriteOf(conversation: string, replicas: readonly Backend[]): Backend | undefined {
  const weightOf = ({ id }: Backend): Buffer => createHash('sha256').update(conversation).update(id).digest();
  return replicas.toSorted((a, b) => weightOf(b).compare(weightOf(a)))[0];
}
