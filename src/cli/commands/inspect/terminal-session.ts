// Connects the local terminal to a remote one. Keys, including Ctrl-C, are forwarded as typed.
//
// S1. The local terminal is always restored, even if the remote program aborts.

import type { ReadStream, WriteStream } from 'node:tty';
import type { Tunnel } from '../../../client/index.ts';
import type { TerminalSize } from '../../../protocol/agent/tunnel.ts';

const smallest = { columns: 80, rows: 24 };

export function terminalSizeOf(output: object): TerminalSize {
  const { columns, rows } = output as Partial<TerminalSize>;
  return { columns: columns || smallest.columns, rows: rows || smallest.rows };
}

/**
 * Resets the DEC modes that would disturb a shell (cursor keys, mouse, focus, bracketed paste), and shows the
 * cursor.
 */
const usualModes =
  '\x1b[?1l\x1b[?1000l\x1b[?1002l\x1b[?1003l\x1b[?1004l\x1b[?1006l\x1b[?2004l\x1b[?25h\x1b[0m';
const otherScreen = { enter: '\x1b[?1049h', leave: '\x1b[?1049l' };

/** Returns the exit code; rejects if `tunnel.ended` does. */
export async function withTerminal(
  tunnel: Tunnel,
  { input, output }: { readonly input: ReadStream; readonly output: WriteStream },
): Promise<number> {
  let hasOtherScreen = false;
  const onOutput = (data: Buffer): void => {
    const text = data.toString('latin1');
    const [entered, left] = [text.lastIndexOf(otherScreen.enter), text.lastIndexOf(otherScreen.leave)];
    if (entered !== left) hasOtherScreen = entered > left;
    if (output.write(data)) return;
    tunnel.output.pause();
    output.once('drain', () => tunnel.output.resume());
  };
  const onResize = (): void => tunnel.resize(terminalSizeOf(output));
  const onInput = (data: Buffer): void => {
    if (tunnel.input.write(data)) return;
    input.pause();
    tunnel.input.once('drain', () => input.resume());
  };
  const onEnd = (): void => tunnel.close();
  const restore = (): void => void input.setRawMode(false);
  process.on('exit', restore);
  for (const name of ['SIGTERM', 'SIGHUP'] as const) process.on(name, onEnd);
  input.setRawMode(true);
  input.on('data', onInput);
  output.on('resize', onResize);
  tunnel.output.on('data', onOutput);
  let hasEnded = false;
  try {
    const code = await tunnel.ended;
    if (!tunnel.output.readableEnded) await new Promise((resolve) => tunnel.output.once('end', resolve));
    hasEnded = true;
    return code;
  } finally {
    input.off('data', onInput);
    input.pause();
    output.off('resize', onResize);
    for (const name of ['SIGTERM', 'SIGHUP'] as const) process.off(name, onEnd);
    process.off('exit', restore);
    restore();
    if (!hasEnded) output.write(`${hasOtherScreen ? otherScreen.leave : ''}${usualModes}\r\n`); // S1
  }
}
