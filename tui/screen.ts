// A thin terminal layer over blessed: keys and clicks in, changed cells out. It owns raw mode, the alternate buffer, mouse reporting and
// the cursor.
//
// S1. The terminal is restored on every exit by one synchronous write, also from the `exit` event. After SIGKILL the user needs `reset`.
// S2. Nothing is written while a child process has the terminal.

import Program from 'blessed/lib/program.js';
import { writeSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import type { ReadStream, WriteStream } from 'node:tty';
import type { Canvas } from '../src/views/model/canvas.ts';
import type { Input } from '../src/views/model/messages.ts';
import { difference } from './difference.ts';
import { type BlessedKey, type BlessedMouse, KeyNames, mouseOf } from './keys.ts';
import type { Colours } from './theme.ts';

/** Alternate buffer, hidden cursor, and mouse reporting with SGR coordinates. */
const enter = '\u001b[?1049h\u001b[?25l\u001b[2J\u001b[?1000h\u001b[?1006h';
const leave = '\u001b[?1006l\u001b[?1000l\u001b[0m\u001b[?25h\u001b[?1049l';

export interface ScreenOptions {
  readonly stdin: ReadStream;
  readonly stdout: WriteStream;
  readonly colours: Colours;
  readonly onInput: (input: Input) => void;
}

export class Screen {
  readonly #options: ScreenOptions;
  #program: Program | undefined;
  #stopInput: () => void = () => undefined;
  #shown: Canvas | undefined;
  readonly #restore = (): void => this.#leave();

  constructor(options: ScreenOptions) {
    this.#options = options;
    process.on('exit', this.#restore); // S1
    this.resume();
  }

  get size(): { readonly width: number; readonly height: number } {
    const { columns, rows } = this.#options.stdout;
    return { width: columns || 80, height: rows || 24 };
  }

  /** Writes only the cells that changed. */
  draw(canvas: Canvas): void {
    if (this.#program === undefined) return; // S2
    const known = this.#shown?.width === canvas.width && this.#shown.height === canvas.height;
    const before = known ? this.#shown : undefined;
    const clear = before === undefined ? '\u001b[0m\u001b[2J' : '';
    const { cursor } = canvas;
    const place = cursor === undefined ? '' : `\u001b[${cursor.y + 1};${cursor.x + 1}H\u001b[?25h`;
    const output = clear + difference(before, canvas, this.#options.colours);
    const hide = this.#shown?.cursor !== undefined && cursor === undefined ? '\u001b[?25l' : '';
    if (output !== '' || place !== '' || hide !== '') this.#options.stdout.write(hide + output + place);
    this.#shown = canvas;
  }

  /** Releases the terminal for a child process. */
  suspend(): void {
    this.#leave();
    this.#stopInput();
    this.#program?.destroy();
    this.#program = undefined;
  }

  /** Takes over the terminal. The next `draw` repaints everything. */
  resume(): void {
    const { stdin, stdout, onInput } = this.#options;
    const input = pieceStream(stdin);
    const program = new Program({ input: input.stream, output: stdout, tput: false });
    this.#program = program;
    this.#stopInput = () => {
      input.stop();
      stdin.pause();
    };
    stdin.setRawMode(true);
    stdin.resume();
    const names = new KeyNames();
    program.on('keypress', (character: string | undefined, key: BlessedKey | undefined) => {
      const name = names.name(character, key);
      if (name !== undefined) onInput({ kind: 'key', key: name });
    });
    program.on('mouse', (data: BlessedMouse) => {
      const mouse = mouseOf(data);
      if (mouse !== undefined) onInput({ kind: 'mouse', mouse });
    });
    program.on('resize', () => {
      this.#shown = undefined;
      onInput({ kind: 'resize', ...this.size });
    });
    stdout.write(enter);
    this.#shown = undefined;
  }

  /** Repaints everything next time, in case another program has written to the terminal. */
  refresh(): void {
    if (this.#program === undefined) return;
    this.#options.stdin.setRawMode(true);
    this.#options.stdout.write(enter);
    this.#shown = undefined;
  }

  close(): void {
    this.suspend();
    process.off('exit', this.#restore);
  }

  #leave(): void {
    if (this.#program === undefined) return;
    const { stdin } = this.#options;
    try {
      if (stdin.isTTY) stdin.setRawMode(false);
      writeSync(process.stdout.fd, leave); // S1
    } catch {
      // The terminal itself is gone: there is nothing to restore.
    }
  }
}

const escape = '\u001b';
/** What follows Esc in a key of several characters, or in a report of the mouse. */
const sequence = /^(?:\[[\d;<?]*[^\d;<?]|O[\s\S])/u;

/**
 * Splits keyboard input for blessed, which treats each chunk as one key. Otherwise Esc followed quickly by a letter (over ssh, or
 * from a script) would be read as Alt, and only the first of several clicks would count.
 */
export function pieces(text: string): readonly string[] {
  const [plain = '', ...escaped] = text.split(escape);
  return [plain, ...escaped.flatMap(afterEscape)].filter((piece) => piece !== '');
}

function afterEscape(rest: string): readonly string[] {
  const key = sequence.exec(rest)?.[0] ?? '';
  return [escape + key, rest.slice(key.length)];
}

/** A stream for blessed, which is given each piece of what `source` reads. Ends when `stop` is called. */
function pieceStream(source: NodeJS.ReadableStream): { readonly stream: PassThrough; stop(): void } {
  const stream = new PassThrough();
  const decoder = new TextDecoder();
  const onData = (data: Uint8Array): void => {
    for (const piece of pieces(decoder.decode(data, { stream: true }))) stream.write(piece);
  };
  source.on('data', onData);
  return {
    stream,
    stop: () => {
      source.off('data', onData);
      stream.end();
    },
  };
}
