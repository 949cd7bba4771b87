// The first command of a cluster: its CA after bootstrap, or the peer's new key after a restore. It waits in the data directory until the
// peer leads (src/server/security/first-proposal.ts).

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import { writeDurably } from '../fs/durable-file.ts';

export type FirstCommand = CommandBody & { readonly kind: 'security.found' | 'machine.restore' };

const pathIn = (directory: string): string => join(directory, 'first-command.json');

export const writeFirstCommand = (directory: string, command: FirstCommand): void =>
  writeDurably(pathIn(directory), `${JSON.stringify(command, undefined, 2)}\n`);

/** Throws CONFIG_INVALID for a damaged file. */
export function readFirstCommand(directory: string): FirstCommand | undefined {
  const path = pathIn(directory);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    return JSON.parse(text) as FirstCommand;
  } catch (error) {
    const hint = 'empty the data directory, and start again with `orion cluster init` or `orion restore`';
    throw new OrionError('CONFIG_INVALID', `${path} is damaged: ${hint}`, { cause: error });
  }
}

export const removeFirstCommand = (directory: string): void => rmSync(pathIn(directory), { force: true });
