// Which tags count as later releases. The forms are those of images that homelabs run.

import { expect, test } from 'vitest';
import { parseTag } from '../../src/model/services/tag-forms.ts';
import { higherTags, isTagRange } from '../../src/model/services/tag-ranges.ts';

const tags =
  '1.9 2 2.1 2.1.7 2.9.0 2.10 2.10.0 2.11.0-rc1 2.12-alpine v2.13.0 3.0.0 0.3.1 0.3.9 0.4.0 latest'.split(
    ' ',
  );

test.each([
  ['2.1.0', '^2', '2.10.0'],
  ['2.1', '^2', '2.10'],
  ['2.1', '~2.1', '2.1.7'],
  ['1.9.0', '2.x', '2.10.0'],
  ['1.9', '>= 2 <2.10', '2.9.0'],
  ['1.9', '<=2.1', '2.1.7'],
  ['1.9', '>2', '3.0.0'],
  ['1.9', '*', '3.0.0'],
  ['0.3.1', '^0.3', '0.3.9'],
  ['2.0-alpine', '^2', '2.12-alpine'],
  ['v2.0.0', '^2', 'v2.13.0'],
  ['3.0.0', '^2', undefined],
  ['latest', '^2', undefined],
])('from %s, the range %s leads to %s', (current, range, expected) => {
  expect([isTagRange(range), higherTags(current, tags, range)[0]]).toEqual([true, expected]);
});

test.each(['', 'two', '^2 || ^3', '^', '2.x.1'])('"%s" is no range', (range) => {
  expect(isTagRange(range)).toBe(false);
});

test('without a range, a release has as many numbers as the tag that runs', () => {
  expect(['1', '1.9', '2.9.0'].map((own) => higherTags(own, tags, undefined))).toEqual([
    ['2'],
    ['2.10', '2.1'],
    ['3.0.0', '2.10.0'],
  ]);
});

// Each row has a range, releases in their order, and tags that must not be chosen.
test.each([
  ['^4', '4.0.14-ls99 4.0.14-ls280 4.0.15-ls279', '4.0.16-develop 4.0.16 amd64-4.0.16-ls300 5.0.0-ls1'],
  ['^1', '1.15.0.4361-ls63 1.15.0.4400-ls64', 'nightly-1.16.0.1-ls5'],
  ['^10', '10.9.11-r0 10.9.11-r1 10.10.0-r0', '10.11.0'],
  ['^4', '4.6.7-r0-ls350 4.6.7-r0-ls351 4.6.7-r1-ls340', '4.6.8-r0'],
  ['^7', '7.2.4-debian-12-r9 7.2.4-debian-12-r10', '7.2.5-debian-11-r0 7.2.5-debian-13-r0'],
  ['^3', '3.7.0-2 3.7.0-3 3.8.0-1', '3.9.0'],
  ['^1', '1.41.3.9314-a0bfb8370 1.42.0.1-123456789 1.43.3.10861-07dfddaeb', '1.43.4.1-5c1e2f9ab-armhf'],
  ['^1', 'version-1.40.5.8921-836b34c27 version-1.41.0.8992-8463ad060', '1.42.0.1-8463ad060'],
  ['>=2024', '2024.10.22-7ca5933 2025.1.3-487d7a96e', '2025.2.1'],
  ['^15', '15-20230628 15-20240110', '16-20240201'],
  ['^1', 'version-1.2 version-1.10', 'develop-version-1.11 version-8d3cb5f1 1.12'],
  ['^26', 'version-v26.03.4 version-v26.05.1', 'version-26.06.0'],
  ['^2', 'fpm-2.1.0-prod fpm-2.19.1-prod', 'apache-2.20.0-prod fpm-2.20.0-dev'],
  ['^0.3', 'pg16-v0.3 pg16-v0.3.1', 'pg17-v0.3.2 pg16-v0.4.0'],
  ['*', 'server-cuda-b999 server-cuda-b4567', 'server-b5000'],
  ['*', 'r999 r1240', 'b1300 1400'],
  [
    '*',
    'RELEASE.2024-08-29T01-40-52Z RELEASE.2024-08-29T11-00-00Z RELEASE.2025-01-02T00-00-00Z',
    'RELEASE.2025-02-02T00-00-00Z-cpuv1',
  ],
  ['^2024', '2024-05-02 2024-11-01', '2025-01-01 2024-12-01-ubuntu'],
  ['*', '2023w48 2024w02', '2024w03-arm'],
  ['>=20231122', 'smb-20231122 smb-20240101', 'smb-98765432 smb-3.0'],
  ['*', '3.19 3.20', '20240329 2021.12.16 9876543 3.21-rc1 3.21b1'],
  ['^2', '2.0.0-alpha.9 2.0.0-alpha.10 2.0.0-beta1 2.0.0-rc.1 2.0.0', '2.1.0-dev'],
  ['^2', '2.0.0-rc1-alpine 2.0.0-alpine', '2.1.0-beta2-alpine 2.1.0'],
  ['^0.20', 'v0.20.0-beta v0.20.1-beta', 'v0.20.2'],
  ['^17', '17.1.0-ce.0 17.1.0-ce.1 17.2.0-ce.0', '17.3.0-ee.0'],
  ['^1', '1.0.4-knots.v29.1 1.0.4-knots.v29.2', '1.0.5-core.v30.0'],
  ['^4', '4.0.8-20 4.0.9-20', '4.0.9-22'],
  ['*', '16-3.4 17-3.4', '17-3.5'],
  ['^2', '2.8.1-pg14 2.9.0-pg14', '2.9.0-pg17'],
  ['^13', '13.18-alpine3.20 13.19-alpine3.20', '13.19-alpine3.21'],
  ['^14', '14-vectorchord0.3.0-pgvectors0.2.0', '14-vectorchord0.4.3-pgvectors0.2.0'],
  ['^6', '6.7-php8.2-apache 6.8-php8.2-apache', '6.8-php8.3-apache'],
])('the range %s follows %s', (range, releases, others) => {
  const [first = '', ...later] = releases.split(' ');
  const all = [...others.split(' '), first, ...later];
  expect(isTagRange(range)).toBe(true);
  expect(higherTags(first, all, range)).toEqual(later.toReversed());
  expect(higherTags(later.at(-1) ?? first, all, range)).toEqual([]);
});

test.each('latest alpine3.22 pg16 5f45e54 1234567 sha-48d3205 b14c520a-ls8 master-6c76cab'.split(' '))(
  'the tag %s has no version',
  (tag) => expect(parseTag(tag)).toBeUndefined(),
);
