// Markup and terminal escapes in data reach a terminal as text, and a pipe unchanged.

import { beforeEach, expect, test } from 'vitest';
import { collectionOf, firstKinds } from '../../src/model/kinds.ts';
import { markedObjects, markup, obeyed, tags } from '../tui/markup.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { orion } from './terminal.ts';

let api: FakeApi;

beforeEach(async () => {
  const line = { index: 0, time: 'now', line: `\u001b[31m${markup}\u001b[0m` };
  const answers: Record<string, Canned> = {
    'GET /api/services/one/logs': { body: `${JSON.stringify(line)}\n` },
    'GET /api/services/slow/logs': { body: `${JSON.stringify({ ...line, skipped: 1 })}\n` },
    'GET /api/services/wrong': problem(409, 'CONFLICT', markup, { help: markup }),
  };
  for (const kind of firstKinds) {
    const items = markedObjects.filter((one) => one.kind === kind);
    answers[`GET /api/${collectionOf(kind)}`] = { body: { resourceVersion: '7', items } };
    answers[`GET /api/${collectionOf(kind)}/one`] = { body: items[0] };
  }
  api = await FakeApi.start(answers);
});

const run = (command: string, isTerminal = true) =>
  orion([...command.split(' '), '--peers', api.url], { NO_COLOR: '1' }, {}, { isTerminal, columns: 400 });

test.each([
  ...['wide', 'json', 'yaml', 'name'].map((format) => `get services -o ${format}`),
  'get nodes -o wide',
  'get assignments -o wide',
  'events',
  `why api${markup}`,
  'setting get one',
  'logs one',
  'logs slow',
  'get service wrong',
])('orion %j', async (command) => {
  const { stdout, stderr, exitCode } = await run(command);
  expect(exitCode === 0).toBe(!command.endsWith('wrong'));
  expect(stdout + stderr).toContain(tags);
  expect(stdout + stderr).not.toMatch(obeyed);
});

test('JSON on a terminal has the same value', async () => {
  const { stdout } = await run('get service one -o json');
  expect(JSON.parse(stdout)).toEqual(markedObjects.find(({ kind }) => kind === 'Service'));
});

test.each(['logs one', 'setting get one'])('a pipe gets the exact text of %s', async (command) => {
  expect((await run(command, false)).stdout).toContain(markup);
});

test('the colours of the command itself stay', async () => {
  const { stderr } = await orion(
    ['get', 'service', 'wrong', '--peers', api.url],
    {},
    {},
    { isTerminal: true },
  );
  expect(stderr).toContain('\u001b[31merror:\u001b[0m');
});
