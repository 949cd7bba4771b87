// Encodes commands as msgpack, with the keys of every map sorted by code unit, so that the bytes depend only
// on the content. The most frequent commands are built in that order, which is twice as fast for the same
// bytes.

import { Packr } from 'msgpackr';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { pack } from '../../lib/packing.ts';
import { type Command, commandKinds, commandSchemaVersion } from '../../model/command.ts';
import type { CommandCodec } from '../peer/ports.ts';
import { isInOrder } from '../state/row-codec.ts';

export function createCommandCodec(): CommandCodec {
  const packr = new Packr({ useRecords: false, variableMapSize: true }); // an object takes the bytes that a Map does
  return {
    encode: (command) => pack(packr, isInOrder(command) ? command : canonical(command)),
    decode(data) {
      const command = unpack(packr, data);
      if (!isKnown(command)) throw unknownCommand('this version does not support its schema or kind');
      return command;
    },
  };
}

/** The same value with sorted keys, and without those that are undefined. */
function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (typeof value !== 'object' || value === null) return value;
  const members = value as Readonly<Record<string, unknown>>;
  const sorted = new Map<string, unknown>();
  for (const key of Object.keys(members).sort()) {
    const member = members[key];
    if (member !== undefined) sorted.set(key, canonical(member));
  }
  return sorted;
}

function unpack(packr: Packr, data: Uint8Array): unknown {
  try {
    return packr.unpack(data);
  } catch (error) {
    throw unknownCommand(messageOf(error));
  }
}

function isKnown(value: unknown): value is Command {
  if (typeof value !== 'object' || value === null) return false;
  if (!('schema' in value) || value.schema !== commandSchemaVersion) return false;
  return 'kind' in value && typeof value.kind === 'string' && Object.hasOwn(commandKinds, value.kind);
}

/** A peer never skips a committed command: its state would differ from that of the others. */
function unknownCommand(why: string): OrionError {
  return new OrionError(
    'FORMAT_TOO_NEW',
    `A committed command cannot be read: ${why}. Start this peer with the version of orion that the others run.`,
  );
}
