import { beforeEach, describe, expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import { type LogLine } from '../../src/protocol/agent/logs.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { like } from '../wording.ts';
import { clock, gateway, joined, liveness, peer, until, useGateway } from './harness.ts';

useGateway();

describe('logs', () => {
  const time = '2026-01-01T00:00:00.000Z';
  const request = { service: 'hello', replica: undefined, tail: 10, follow: false, maySeeSecrets: true };

  /** A reader that keeps what it gets and takes more when the test says so. */
  class Reader {
    readonly lines: LogLine[] = [];
    /** Lines of orion's own. */
    readonly notices: LogLine[] = [];
    end: { readonly code: string | undefined } | undefined;
    take: () => void = () => {};
    holds = false;
    async onLines(lines: readonly LogLine[]): Promise<void> {
      const isNotice = ({ missing, skipped }: LogLine): boolean => (missing ?? skipped) !== undefined;
      this.notices.push(...lines.filter(isNotice));
      this.lines.push(...lines.filter((line) => !isNotice(line)));
      if (this.holds) await new Promise<void>((resolve) => (this.take = resolve));
    }
    onEnd(error?: { code: string }): void {
      if (this.end !== undefined) throw new Error('a second end');
      this.end = { code: error?.code };
    }
  }
  const chunk = (streamId: number, texts: readonly string[], fields: object = {}): object => ({
    type: 'logs.chunk',
    streamId,
    lines: texts.map((line) => ({ index: 99, time, line })),
    end: false,
    ...fields,
  });

  beforeEach(() => {
    peer.write(
      { after: serviceRow('hello', 2) },
      { after: assignmentRow('hello-0', { node: 'n1', index: 0, state: 'running' }) },
      { after: assignmentRow('hello-1', { node: 'n2', index: 1, state: 'running' }) },
      { after: assignmentRow('hello-2', { node: 'n3', index: 2, state: 'lost' }) },
      { after: assignmentRow('hello-3', { node: 'n3', index: 3, state: 'pending' }) },
      { after: assignmentRow('hello-v2-0', { node: 'n1', service: 'hello-v2', state: 'running' }) },
    );
  });

  test('the replicas of a service are one stream, each line with its replica, until all have ended', async () => {
    const [first, second] = [await joined('n1'), await joined('n2')];
    const reader = new Reader();
    gateway.open(request, reader);
    const opened = await first.next('logs.open');
    expect(opened).toMatchObject({
      assignmentId: 'hello-0',
      tail: 10,
      follow: false,
      credit: limits.logCreditLines,
    });
    const { streamId } = await second.next('logs.open');
    first.say(chunk(opened.streamId, ['a', 'b'], { end: true }));
    const older = { index: 99, time: '2025-12-31T23:59:59.999Z', line: 'older' };
    second.say({ type: 'logs.chunk', streamId, lines: [older], end: false });
    await until(() => reader.lines.length === 1);
    second.say(chunk(streamId, ['c'], { end: true }));
    await until(() => reader.end !== undefined);
    expect(reader.lines.map(({ index, line }) => [index, line])).toEqual([
      [1, 'older'],
      [0, 'a'],
      [0, 'b'],
      [1, 'c'],
    ]);
    expect(reader.end).toEqual({ code: undefined });
    expect(reader.notices.map(({ index, missing }) => [index, missing?.node])).toEqual([[2, 'n3']]);
  });

  test('the first lines of a followed log are in the order of time, and wait for a silent node only for a while', async () => {
    const [first, second] = [await joined('n1'), await joined('n2')];
    const reader = new Reader();
    gateway.open({ ...request, follow: true, select: { grep: 'x' } }, reader);
    const opened = await first.next('logs.open');
    expect(opened.select).toEqual({ grep: 'x' });
    const { streamId } = await second.next('logs.open');
    first.say(chunk(opened.streamId, ['a'], { current: true }));
    first.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 0, memory: 0 } });
    await until(() => liveness.includes('heartbeat n1'));
    expect(reader.lines).toEqual([]);
    clock.advance(dispatcherLimits.logMergeWaitMs);
    await until(() => reader.lines.length === 1);
    second.say(chunk(streamId, ['b']));
    await until(() => reader.lines.length === 2);
  });

  test('one replica alone can be read', async () => {
    const [first, second] = [await joined('n1'), await joined('n2')];
    const reader = new Reader();
    gateway.open({ ...request, replica: 1 }, reader);
    second.say(chunk((await second.next('logs.open')).streamId, [], { end: true }));
    await until(() => reader.end !== undefined);
    expect(first.received.some(({ type }) => type === 'logs.open')).toBe(false);
  });

  test('an agent gets credit only for what the reader has taken', async () => {
    const agent = await joined('n1');
    const reader = new Reader();
    reader.holds = true;
    gateway.open({ ...request, replica: 0 }, reader);
    const { streamId } = await agent.next('logs.open');
    agent.say(chunk(streamId, ['a', 'b', 'c']));
    await until(() => reader.lines.length === 3);
    agent.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 0, memory: 0 } });
    await until(() => liveness.includes('heartbeat n1'));
    expect(agent.received.some(({ type }) => type === 'logs.credit')).toBe(false);
    reader.take();
    expect(await agent.next('logs.credit')).toEqual({ type: 'logs.credit', streamId, credit: 3 });
  });

  test('an agent that sends more than its credit loses its session', async () => {
    const agent = await joined('n1');
    const reader = new Reader();
    reader.holds = true;
    gateway.open({ ...request, replica: 0 }, reader);
    const { streamId } = await agent.next('logs.open');
    agent.say(
      chunk(
        streamId,
        Array.from({ length: limits.logCreditLines + 1 }, () => 'x'),
      ),
    );
    await agent.closed;
    expect(reader.lines).toEqual([]);
    expect(reader.notices).toMatchObject([{ index: 0, missing: { node: 'n1' } }]);
  });

  test('a reader that goes away closes its streams', async () => {
    const agent = await joined('n1');
    const close = gateway.open({ ...request, replica: 0, follow: true }, new Reader());
    const { streamId } = await agent.next('logs.open');
    close();
    expect(await agent.next('logs.close')).toEqual({ type: 'logs.close', streamId });
    agent.say(chunk(streamId, ['late']));
    agent.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 0, memory: 0 } });
    await until(() => liveness.includes('heartbeat n1'));
  });

  test('a reader that follows sees replicas that come later, and those whose node came back', async () => {
    const agent = await joined('n1');
    const reader = new Reader();
    gateway.open({ ...request, follow: true }, reader);
    await agent.next('logs.open');
    const second = await joined('n2');
    expect(await second.next('logs.open')).toMatchObject({ assignmentId: 'hello-1', follow: true });
    const later = assignmentRow('hello-4', { node: 'n1', index: 4 });
    peer.write({ after: later });
    await agent.next('assignments');
    peer.write({
      before: later,
      after: assignmentRow('hello-4', { node: 'n1', index: 4, state: 'running' }),
    });
    expect(await agent.next('logs.open')).toMatchObject({
      assignmentId: 'hello-4',
      tail: limits.logTailLinesMax,
    });
    second.socket.terminate();
    await until(() => liveness.includes('closed n2'));
    const again = await joined('n2');
    expect(await again.next('logs.open')).toMatchObject({
      assignmentId: 'hello-1',
      tail: limits.logTailLinesMax,
    });
    expect(reader.end).toBeUndefined();
  });

  test('a reader that follows gets what was written while a node was away, and no line twice', async () => {
    const agent = await joined('n1');
    const reader = new Reader();
    gateway.open({ ...request, replica: 0, follow: true }, reader);
    const at = (second: number, line: string): object => ({
      index: 0,
      time: `2026-01-01T00:00:0${second}.000Z`,
      line,
    });
    const { streamId } = await agent.next('logs.open');
    agent.say({ type: 'logs.chunk', streamId, lines: [at(1, 'a'), at(2, 'b')], end: false });
    await until(() => reader.lines.length === 2);
    agent.socket.terminate();
    await until(() => reader.notices.length === 1);
    const again = await joined('n1');
    const lines = [at(1, 'a'), at(2, 'b'), at(2, 'c'), at(3, 'd')];
    const next = await again.next('logs.open');
    again.say({ type: 'logs.chunk', streamId: next.streamId, lines, end: false });
    await until(() => reader.lines.length === 4);
    expect(reader.lines.map(({ line }) => line)).toEqual(['a', 'b', 'c', 'd']);
  });

  test('a node that is away costs no other log, and the reader hears what is missing, and since when', async () => {
    const since = '2026-02-03T04:05:06.000Z';
    const row = nodeRow('n2');
    const ready = { type: 'Ready', reason: 'Silent', message: 'x', lastTransitionTime: since } as const;
    const conditions = [{ ...ready, status: 'False' as const }];
    peer.write({ after: { ...row, status: { ...row.status, state: 'down', conditions } } });
    const agent = await joined('n1');
    const reader = new Reader();
    gateway.open(request, reader);
    agent.say(chunk((await agent.next('logs.open')).streamId, ['a'], { end: true }));
    await until(() => reader.end !== undefined);
    expect([reader.lines.length, reader.end]).toEqual([1, { code: undefined }]);
    expect(reader.notices[0]).toMatchObject({
      index: 1,
      line: like(`[orion] … replica 1 is missing: node n2 … since ${since}`),
      missing: { node: 'n2', since, isReplaced: false },
    });
  });

  test('a node that is silent, but has its session still, is not waited for', async () => {
    await joined('n1');
    const reader = new Reader();
    gateway.open({ ...request, replica: 0 }, reader);
    const before = nodeRow('n1');
    peer.write({ before, after: { ...before, status: { ...before.status, state: 'unknown' } } });
    await until(() => reader.end !== undefined);
    expect([reader.notices.length, reader.end]).toEqual([1, { code: undefined }]);
  });

  test('previous logs are asked of every node', async () => {
    const agent = await joined('n1');
    const other = await joined('n2');
    peer.write({ after: nodeRow('n1') }, { after: nodeRow('n2') });
    const reader = new Reader();
    gateway.open({ ...request, service: 'gone', previous: true }, reader);
    const { streamId, ...asked } = await agent.next('logs.previous');
    expect(asked).toMatchObject({ service: 'gone', tail: 10 });
    agent.say(chunk(streamId, ['was'], { end: true }));
    other.say(chunk((await other.next('logs.previous')).streamId, [], { end: true }));
    await until(() => reader.end !== undefined);
    expect(reader.lines).toEqual([{ index: 99, time, line: 'was' }]);
  });

  test('a node that goes away in the middle is told as missing', async () => {
    const agent = await joined('n1');
    const reader = new Reader();
    gateway.open({ ...request, replica: 0 }, reader);
    await agent.next('logs.open');
    agent.socket.terminate();
    await until(() => reader.end !== undefined);
    expect([reader.notices.length, reader.end]).toEqual([1, { code: undefined }]);
  });

  test('the end of the term ends every stream, and a peer without agents opens none', async () => {
    await joined('n1');
    const reader = new Reader();
    gateway.open({ ...request, follow: true }, reader);
    peer.setTerm(undefined);
    expect(reader.end).toEqual({ code: 'NO_LEADER' });
    expect(() => gateway.open(request, new Reader())).toThrow('leader');
  });

  test('a service without replicas ends at once, but never within the call', async () => {
    const reader = new Reader();
    gateway.open({ ...request, replica: 7 }, reader);
    expect(reader.end).toBeUndefined();
    await until(() => reader.end !== undefined);
    expect(reader.end).toEqual({ code: undefined });
  });

  test('readers are bounded', () => {
    const closers = Array.from({ length: limits.logStreamsMax }, () =>
      gateway.open({ ...request, follow: true }, new Reader()),
    );
    expect(() => gateway.open(request, new Reader())).toThrow('Too many');
    closers[0]?.();
    gateway.open(request, new Reader())();
  });
});
