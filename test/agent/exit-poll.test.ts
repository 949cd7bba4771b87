import { expect, onTestFinished, test, vi } from 'vitest';
import { ExitPoll } from '../../agent/runtimes/containers/exit-poll.ts';

test('a container is polled often only after its start, and when its exit is likely', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const poll = new ExitPoll();
  let polls = 0;
  const repeat = (): void => {
    polls += 1;
    void poll.next().then(repeat);
  };
  const pollsIn = async (ms: number): Promise<number> => {
    polls = 0;
    await vi.advanceTimersByTimeAsync(ms);
    return polls;
  };
  repeat();
  expect(await pollsIn(1_000)).toBe(20);
  await pollsIn(5_000);
  expect(await pollsIn(1_000)).toBe(2);
  poll.hurry();
  expect(await pollsIn(0)).toBe(1);
  expect(await pollsIn(1_000)).toBe(20);
});
