// Runs the programs that do what Node cannot.

import { spawn } from 'node:child_process';
import { isErrno } from '../../files.ts';

export interface ToolResult {
  readonly output: string;
  /** Absent: it succeeded. */
  readonly error?: string;
}

/** The name by which a tool finds the handle at `position`. */
export const toolHandlePath = (position: number): string => `/proc/self/fd/${position + 3}`;

/** Undefined if `command` is not installed. Texts have one character for each byte. */
export function runTool(
  command: string,
  args: readonly string[],
  { handles = [], input = '' }: { readonly handles?: readonly number[]; readonly input?: string } = {},
): Promise<ToolResult | undefined> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, LC_ALL: 'C' };
    const child = spawn(command, args, { env, stdio: ['pipe', 'pipe', 'pipe', ...handles] });
    let output = '';
    let errors = '';
    child.stdout?.setEncoding('latin1').on('data', (text: string) => (output += text));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (errors += text));
    // The exit status tells why it has not read its input.
    child.stdin?.on('error', () => {}).end(input, 'latin1');
    child.on('error', (error) => (isErrno(error, 'ENOENT') ? resolve(undefined) : reject(error)));
    child.on('close', (status, signal) => {
      if (signal !== null) reject(new Error(`${command} was ended by ${signal}`));
      else resolve(status === 0 ? { output } : { output, error: errors.trim() || `${command} failed` });
    });
  });
}

/** Throws unless it succeeds. */
export async function requireTool(...call: Parameters<typeof runTool>): Promise<void> {
  const result = await runTool(...call);
  if (result === undefined) throw new Error(`${call[0]} is not installed`);
  if (result.error !== undefined) throw new Error(result.error);
}

export const syncFileSystem = (path: string): Promise<void> => requireTool('sync', ['-f', path]);
