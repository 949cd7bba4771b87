import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { paintFor } from '../../src/cli/output/colour.ts';
import { LiveLines } from '../../src/cli/output/live-lines.ts';
import { visible } from './terminal.ts';

class Screen extends Writable {
  text = '';

  constructor(properties: object = {}) {
    super();
    Object.assign(this, properties);
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

const line = (key: string, text: string): { key: string; text: string } => ({ key, text });

test('into a file each line is told once, when it changes, and nothing is redrawn', () => {
  const screen = new Screen();
  const lines = new LiveLines(screen);
  lines.show([line('a', 'a 0/2'), line('b', 'b 0/1')]);
  lines.show([line('a', 'a 0/2'), line('b', 'b 1/1')]);
  lines.note('c \u001b[2Jfailed\n  because');
  lines.show([line('a', 'a 0/2'), line('b', 'b 1/1')]);
  expect(screen.text).toBe('a 0/2\nb 0/1\nb 1/1\nc  [2Jfailed\n  because\n');
});

test('a file gets no step twice, even if the work returns to it, but each change of a result', () => {
  const screen = new Screen();
  const lines = new LiveLines(screen);
  for (const text of ['starting', 'waiting', 'starting']) lines.show([line('a', text)]);
  for (const text of ['failed', 'done', 'done', 'failed']) lines.show([{ key: 'a', text, tone: 'bad' }]);
  expect(screen.text).toBe('starting\nwaiting\nfailed\ndone\nfailed\n');
});

test.each([true, false])(
  'a quiet command leaves failures, and the steps of a wait that ends (terminal: %s)',
  (isTTY) => {
    const screen = new Screen({ isTTY });
    const lines = new LiveLines(screen, undefined, { isQuiet: true });
    lines.show([line('a', 'a 0/2'), line('b', 'b 0/2'), line('c', 'c 0/2')]);
    lines.show([
      { key: 'a', text: 'a done', tone: 'good' },
      { key: 'b', text: 'b failed', tone: 'bad' },
      line('c', 'c 1/2'),
    ]);
    lines.expand();
    expect(visible(screen)).toEqual(['b failed', 'c 1/2']);
  },
);

test('a terminal has one line with the latest step, below the notes and results', () => {
  const screen = new Screen({ isTTY: true, columns: 40, rows: 24 });
  const lines = new LiveLines(screen);
  lines.show([line('a', 'a 0/2'), line('b', 'b 0/2'), line('c', 'c 0/2')]);
  lines.show([line('a', 'a 0/2'), line('b', 'b 1/2'), line('c', 'c 0/2')]);
  lines.show([line('a', 'a 0/2'), line('b', 'b 1/2'), line('c', 'c 0/2')]);
  lines.note('careful');
  expect(visible(screen)).toEqual(['careful', 'b 1/2 (and 2 more)']);
  const last = [line('a', 'a 0/2'), { key: 'b', text: 'b done', tone: 'good' } as const, line('c', 'c 0/2')];
  lines.show(last);
  lines.show(last);
  expect(visible(screen)).toEqual(['careful', 'b done', 'a 0/2 (and 1 more)']);
  lines.expand();
  expect(visible(screen)).toEqual(['careful', 'b done', 'a 0/2', 'c 0/2']);
  lines.show([]);
  expect(visible(screen)).toEqual(['careful', 'b done']);
});

test('a line has its colour on a terminal', () => {
  const screen = new Screen({ isTTY: true });
  new LiveLines(screen, paintFor(screen, {})).show([{ key: 'a', text: 'done', tone: 'good' }]);
  expect(screen.text).toBe('\u001b[32mdone\u001b[0m\n');
});

test('no line is wider than the terminal, and no block higher: it could not be taken back', () => {
  const screen = new Screen({ isTTY: true, columns: 10, rows: 5 });
  new LiveLines(screen).draw(Array.from({ length: 9 }, (_, i) => line(`${i}`, `${i} 日本語日本語`)));
  expect(screen.text).toBe('0 日本...\n1 日本...\n2 日本...\n... and 6 more\n');
});
