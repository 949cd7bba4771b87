// Connects a terminal to a program in a replica, over a tunnel (src/protocol/agent/tunnel.ts).

import type { Terminal } from '@xterm/xterm';
import { limits } from '../../src/lib/limits.ts';
import { type TunnelFrameKind, tunnelFrames } from '../../src/protocol/agent/tunnel-frames.ts';
import type { TerminalSize, TunnelRequest } from '../../src/protocol/agent/tunnel.ts';
import { openSocket } from '../session/socket.ts';

/** A browser cannot pause a WebSocket, so output is skipped while this much waits to be drawn. */
const backlogBytesMax = 4 * 1024 * 1024;

export interface ExecTarget {
  readonly service: string;
  readonly replica: number;
  readonly command: readonly string[];
}

/** Resolves with the exit code, and rejects with the reason if there is none. `signal` ends the program. */
export async function exec(
  terminal: Terminal,
  { service, replica, command }: ExecTarget,
  { signal, onOpen }: { readonly signal: AbortSignal; readonly onOpen: () => void },
): Promise<number> {
  const socket = await openSocket(`/api/services/${encodeURIComponent(service)}/tunnel?replica=${replica}`);
  socket.binaryType = 'arraybuffer';
  if (signal.aborted) socket.close();
  signal.addEventListener('abort', () => socket.close());
  const draw = boundedWriter(terminal);
  return new Promise((resolve, reject) => {
    // Browsers do not tell why a peer refused a WebSocket.
    let reason = `Could not connect to replica ${replica}. Check that it runs, and that its node is connected.`;
    socket.addEventListener('open', () => {
      reason = 'The connection broke off, which ended the program: a peer or the node went away.';
      const request: TunnelRequest = {
        kind: 'exec',
        command: [...command],
        terminal: { ...sizeOf(terminal), term: 'xterm-256color' },
      };
      socket.send(JSON.stringify(request));
      sendInput(terminal, socket);
      onOpen();
    });
    socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
      const [kind] = new Uint8Array(data);
      const bytes = new Uint8Array(data, 1);
      if (kind === tunnelFrames.output || kind === tunnelFrames.errorOutput) return draw(bytes);
      const text = new TextDecoder().decode(bytes);
      if (kind === tunnelFrames.exit) resolve(Number(text));
      else reject(new Error(text));
      socket.close();
    });
    socket.addEventListener('close', () => reject(new Error(reason)));
  });
}

const sizeOf = ({ cols, rows }: Terminal): TerminalSize => ({ columns: cols, rows });

function sendInput(terminal: Terminal, socket: WebSocket): void {
  const encoder = new TextEncoder();
  const step = limits.tunnelFrameBytesMax - 1;
  const send = (kind: TunnelFrameKind, bytes: Uint8Array): void => {
    for (let at = 0; at < bytes.length && socket.readyState === WebSocket.OPEN; at += step) {
      socket.send(new Uint8Array([tunnelFrames[kind], ...bytes.subarray(at, at + step)]));
    }
  };
  terminal.onData((text) => send('input', encoder.encode(text)));
  terminal.onBinary((text) =>
    send(
      'input',
      Uint8Array.from(text, (byte) => byte.charCodeAt(0)),
    ),
  );
  terminal.onResize(() => send('resize', encoder.encode(JSON.stringify(sizeOf(terminal)))));
}

function boundedWriter(terminal: Terminal): (bytes: Uint8Array) => void {
  let backlog = 0;
  let isSkipping = false;
  return (bytes) => {
    const isFull = backlog > backlogBytesMax;
    if (isFull && !isSkipping) terminal.write('\r\n[orion] skipped output that came too fast\r\n');
    isSkipping = isFull;
    if (isFull) return;
    backlog += bytes.length;
    terminal.write(bytes, () => (backlog -= bytes.length));
  };
}
