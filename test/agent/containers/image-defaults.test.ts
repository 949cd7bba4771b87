import { expect, test } from 'vitest';
import { imageCheckOf, stopSignalOf } from '../../../agent/runtimes/containers/image-defaults.ts';
import { idOf } from '../../../agent/runtimes/containers/image-pins.ts';
import { script } from '../rig.ts';

const workload = script('', { level: 3, runtime: 'container', image: 'web' });

test.each([
  ['SIGQUIT', 3],
  ['quit', 3],
  ['3', 3],
  ['RTMIN+3', 37],
  ['SIGRTMAX-1', 63],
  ['', undefined],
  ['SIGNOTHING', undefined],
  ['65', undefined],
])('STOPSIGNAL %j is %s', (StopSignal, expected) => {
  expect(stopSignalOf(workload, { Id: 'i', Config: { StopSignal } })).toBe(expected);
});

test("a HEALTHCHECK has Docker's defaults, and runs in the shell of its image", () => {
  const Healthcheck = { Test: ['CMD-SHELL', 'a || b'], Interval: 0, StartPeriod: 90e9 };
  const facts = { Id: 'i', Config: { Healthcheck, Shell: ['bash', '-c'] } };
  expect(imageCheckOf(workload, facts)).toEqual({
    check: { command: ['bash', '-c', 'a || b'], everySeconds: 30, timeoutSeconds: 30, failures: 3 },
    startSeconds: 90,
  });
  const direct = {
    Id: 'i',
    Config: { Healthcheck: { Test: ['CMD', 'a', 'b c'], Timeout: 5e9, Retries: 1 } },
  };
  expect(imageCheckOf(workload, direct)?.check).toMatchObject({
    command: ['a', 'b c'],
    timeoutSeconds: 5,
    failures: 1,
  });
});

test('a HEALTHCHECK can be disabled by the manifest or the image, and does not apply to older revisions', () => {
  const facts = { Id: 'i', Config: { Healthcheck: { Test: ['CMD', 'a'] } } };
  expect(imageCheckOf(workload, facts)).toBeDefined();
  expect(imageCheckOf({ ...workload, container: { healthcheck: false } }, facts)).toBeUndefined();
  expect(imageCheckOf({ ...workload, level: undefined }, facts)).toBeUndefined();
  expect(imageCheckOf(workload, { Id: 'i', Config: { Healthcheck: { Test: ['NONE'] } } })).toBeUndefined();
});

test("a pin has only the digests of the manifest's repository", () => {
  const digest = `sha256:${'1'.repeat(64)}`;
  const RepoDigests = ['docker.io/library/web', 'localhost/web', 'ghcr.io/me/myweb'].map(
    (name) => `${name}@${digest}`,
  );
  expect(idOf({ Id: 'i', RepoDigests }, 'web:2').digests).toEqual([`docker.io/library/web@${digest}`]);
  expect(idOf({ Id: 'i', RepoDigests: [`web@${digest}`] }, 'docker.io/library/web').digests).toHaveLength(1);
});
