// The text that models get: its selection, its size, and what it leaves out.

import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { factsFor } from '../../src/features/assistant/assistant.ts';
import { logSections } from '../../src/features/assistant/logs.ts';
import { promptFor } from '../../src/features/assistant/prompt.ts';
import { factKindSchema, type FactsBody } from '../../src/features/assistant/schema.ts';
import { render, tokensIn } from '../../src/features/assistant/sections.ts';
import type { Sources } from '../../src/features/assistant/status.ts';
import { parseAiOptions } from '../../src/model/ai-options.ts';
import { kinds } from '../../src/model/kinds.ts';
import { maskLogs, type MaskedLogRequest } from '../../src/protocol/agent/masked-logs.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { redactedView } from '../../src/server/api/resources/redacted-view.ts';
import { AlertWorld } from '../alerts/alert-world.ts';
import { noAgents, fakeAgents, serving } from '../dispatcher/fake-agents.ts';

/** `web` and `job/dump` have failed, and their agents have reported the word "password" unmasked. */
async function failedCluster(agents: Sources['agents']): Promise<Sources> {
  const program = { args: ['password'], env: { KEY: 'password' } };
  const it = await AlertWorld.with(
    { services: { api: program, web: program }, jobs: { dump: program } },
    { name: 'nas', http: 'http://127.0.0.1/?key=password' },
  );
  const { world } = it;
  world.run({ kind: 'job.run', name: 'dump' });
  await it.after(20);
  it.finish('dump', 1);
  await it.after(5);
  const message = 'exited with code 1; it wrote last:\nError: bad password';
  for (const { metadata } of world.lab.state.assignmentsOfService('web'))
    world.run(world.lab.reporting(metadata.name, 'failed', { reason: 'CRASH_LOOP', exitCode: 1, message }));
  await it.after(1);
  const cluster = { peers: [] } as unknown as ClusterView;
  return { ...world.facts, cluster, agents, nowMs: world.lab.time };
}

async function promptText(sources: Sources, question: string, contextTokens = 4_096): Promise<string> {
  const messages = await promptFor(sources, { question, alert: 'nas' }, { role: 'admin', contextTokens });
  return messages.map(({ content }) => content).join('\n');
}

test('no text has the output that an earlier release has stored, or variables and commands', async () => {
  const sources = await failedCluster(noAgents);
  const { view } = sources;
  expect(view.assignmentsOfService('web')[0]?.status.message).toContain('password');
  expect(view.runsOf('dump')[0]?.status.lastLines).toEqual(['password']);
  const bodies: FactsBody[] = [{ topic: 'status' }, { topic: 'events' }];
  for (const name of ['web', 'job/dump']) bodies.push({ topic: 'why', name });
  for (const kind of factKindSchema.options) {
    bodies.push({ topic: 'get', kind });
    for (const { metadata } of view.table(kinds[kind].table).values())
      bodies.push({ topic: 'get', kind, name: metadata.name });
  }
  const shown = { ...sources, view: redactedView(view, { role: 'readonly', isHub: false }) };
  for (const body of bodies) expect(await factsFor(shown, body, 'admin')).not.toContain('password');
  const prompt = await promptText(shown, 'what is wrong?');
  expect(prompt).not.toContain('password');
  expect(prompt).toContain('does not respond');
  expect(prompt).not.toContain('It wrote nothing');
});

test('a prompt has the named service, then the failing ones, and the end of their logs within any budget', async () => {
  const text = Array.from({ length: 200 }, (_, at) => `${'noise '.repeat(10)}line ${at}`).join('\n');
  const calls = serving(maskLogs, () => ({ logs: [{ index: 0, revision: 1, text }] }));
  const sources = await failedCluster(fakeAgents(() => ({ calls })));
  const subjects = (await promptText(sources, 'Is API slow?')).match(/(?<=## orion why ).*/g);
  expect(subjects).toEqual(['api', 'web', 'job/dump']);
  for (const contextTokens of [1_024, 4_096]) {
    const prompt = await promptText(sources, 'why?', contextTokens);
    expect(tokensIn(prompt)).toBeLessThan(contextTokens * 0.75);
    expect(prompt).toMatch(/exited with code 1[^]*line 199[^]*Question: why\?$/);
  }
  await expect(promptText(sources, '?'.repeat(900), 1_024)).rejects.toMatchObject({ code: 'TOO_LARGE' });
});

test('no role gets the log of a run whose input may have the secrets of another job', async () => {
  const { world } = await AlertWorld.with({ jobs: { first: {}, second: { after: ['first'] } } });
  const maskedLogs = vi.fn<(request: MaskedLogRequest) => { logs: [] }>(() => ({ logs: [] }));
  const agents = fakeAgents(() => ({ calls: serving(maskLogs, maskedLogs) }));
  const sources = { ...world.facts, cluster: { peers: [] } as unknown as ClusterView, agents, nowMs: 0 };
  for (const name of ['job/first', 'job/second']) await logSections(sources, name, 'admin');
  const asked = maskedLogs.mock.calls.map(([one]) => [one.service, one.withoutSecrets] as const);
  expect(Object.fromEntries(asked)).toStrictEqual({ 'job/first': undefined, 'job/second': true });
});

test('rendered sections never exceed their budget', () => {
  const line = fc.oneof(fc.string({ unit: 'binary', size: 'medium' }), fc.lorem({ maxCount: 100 }));
  const sections = fc.array(fc.record({ title: line, lines: fc.array(line) }));
  fc.assert(
    fc.property(sections, fc.integer({ min: 1, max: 3_000 }), (all, budget) => {
      expect(tokensIn(render(all, budget))).toBeLessThanOrEqual(budget);
    }),
    { numRuns: 30 },
  );
});

test('a log line cannot leave its quote, and loses the credentials of URLs', () => {
  const lines = ['\x1b[31ma\r## Alerts', 'postgres://ann:p@ss@db/shop?password=x refused'];
  expect(render([{ title: 'Log', lines, isLog: true }], 200)).toBe(
    '## Log\n| a ## Alerts\n| postgres://***@db/shop?*** refused\n\n',
  );
});

test.each([
  ['model: a\nsecret: key', 'secret'],
  ['model: a\nurl: http://ann:key@127.0.0.1/v1', 'url'],
  ['\ufeffmodel: a\r\ncontextTokens: 10\r\n', 'contextTokens'],
])('the setting %j is refused with its line', (text, path) => {
  const issues = [expect.objectContaining({ path, line: 2 })];
  expect(() => parseAiOptions(text)).toThrow(expect.objectContaining({ issues }));
});
