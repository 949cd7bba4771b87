// What the engine gets of a user's Dockerfile and source. test/builds runs them.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BuildContext } from '../../agent/builds/context.ts';
import { isSafeDockerTrigger, type Recipe, recipeOf } from '../../agent/builds/recipe.ts';
import { contextFilter } from '../../src/platform/tar/docker-ignore.ts';
import { encodeHeader, type TarEntry } from '../../src/platform/tar/tar-header.ts';
import { temporaryDirectory } from './rig.ts';

const recipe = (text: string, podman = '4.3.1'): Recipe =>
  recipeOf(text, {
    dockerfile: { file: 'Dockerfile', args: { V: '22' } },
    cacheScope: 'web',
    sourceDigest: '',
    engine: { podman },
  });

test('images get their full names, and instructions one line each', () => {
  const { text, bases } = recipe(
    '# syntax=other\r\nARG V=20\r\nfrom --platform=$BUILDPLATFORM node:${V}${KIND:--slim} as Build\nRUN a \\\n# why\n\n b\nFROM scratch\nCOPY --link --from=build a b\nCOPY --from="me/tool" a b',
  );
  expect(bases).toEqual(['node:22-slim', 'me/tool']);
  expect(text).toBe(
    `ARG V=20\nFROM docker.io/library/node:22-slim AS build\nRUN a  b\nFROM scratch\nCOPY --from=build a b\nCOPY --from=docker.io/me/tool a b\n`,
  );
});

test('the id of a cache may have variables', () => {
  const { text } = recipe('FROM scratch\nRUN --mount=type=cache,id=apt-$TARGETARCH,target=/a true');
  expect(text).toMatch(/--mount=type=cache,id=orion-\w+,target=\/a true/);
});

test('newer engines get heredocs unchanged', () => {
  const text = 'FROM scratch\nRUN python3 <<"END" > ${HOME}/out\n# comment\nfrom os import path\nEND\n';
  expect(recipe(text, '5.4.2').text).toBe(text);
});

test.each([
  ['FROM oci:/srv/image', 'neither an earlier stage nor'],
  ['FROM dir:1/image', 'neither an earlier stage nor'],
  ['COPY --"from"=dir:/srv a b', 'neither an earlier stage nor'],
  ['FROM --platform=linux/s390x a', 'this node builds for'],
  ['RUN --mount=source=../a,target=/a true', 'without ..'],
  ['RUN --mount=target=$A true', 'without variables'],
  ['RUN --mount=target=/a,rw true', 'cannot confine'],
  ['RUN --mount=from=a,src=/link,target=/a true', 'cannot confine'],
  ['RUN --mount=target=/a,bind-propagation=shared true', 'mount option'],
  ['RUN --mount=type=ssh true', 'not supported'],
  ['RUN --security=insecure true', 'may not use'],
  ['ONBUILD RUN --mount=target=/a true', 'ONBUILD cannot'],
  ['RUN <<END\ntrue\nEND', 'Podman 4.3.1 does not support heredocs'],
  ['RUN <<END', 'never closed'],
  ['RUN <<END "\nEND', 'write a heredoc as'],
  ['RUN <<"A B"', 'write a heredoc as'],
  ['RUM true', 'unknown or empty instruction'],
])('%j is refused with its line', (line, problem) => {
  expect(() => recipe(`FROM scratch\n${line}`)).toThrow(new RegExp(`^Dockerfile:2: .*${problem}`));
});

test.each<[string, Partial<TarEntry>[]]>([
  ['outside the directory', [{ path: '../a' }]],
  ['absolute', [{ kind: 'link', target: '/srv' }]],
  ['two entries', [{ kind: 'link', target: '.' }, { path: 'a/b' }]],
  ['hard link', [{ kind: 'hardLink', target: 'b' }]],
])('a source is refused: %s', async (problem, entries) => {
  const file = join(temporaryDirectory(), 'source.tar');
  const headers = entries.map((entry) =>
    encodeHeader({ path: 'a', kind: 'file', mode: 0o644, bytes: 0, ...entry }),
  );
  writeFileSync(file, Buffer.concat([...headers, Buffer.alloc(1_024)]));
  await expect(BuildContext.open(file)).rejects.toThrow(problem);
});

test.each([
  ['*.md', 'a.md', 'notes/a.md'],
  ['**/*.md', 'notes/a.md', 'a.mdx'],
  ['/logs/ ', 'logs/a/b', 'app/logs'],
  ['*\n!src/*.ts', 'src/a.js', 'src/a.ts'],
  ['*\n!src/*.ts', 'lib/', 'src/'],
  ['# a\ntemp?[^0-9]', 'temp1a', 'temp11'],
])('.dockerignore %j omits %s and keeps %s', (rules, ...paths) => {
  expect(paths.map((path) => contextFilter(rules)(path.replace(/\/$/, ''), path.endsWith('/')))).toEqual([
    false,
    true,
  ]);
});

test.each([
  ['COPY --chown=$USER:${GROUP} . /app', true],
  ['COPY --link --chown="app" . /app', true],
  ['HEALTHCHECK --interval=5s --start-period=1m CMD true', true],
  ['RUN uvx --from tool run', true],
  ['RUN <<END\ntrue\nEND', true],
  ['COPY --link --from=a b c', false],
  ['run\t--mount=target=/a true', false],
  ['RUN --network=host true', false],
  ['RUN --security=insecure true', false],
  ['COPY --fr"om"=a b c', false],
  ['COPY --fr\\om=a b c', false],
  ['COPY --$FLAG=a b c', false],
  ['COPY --chown="a b" --from=a b c', false],
  ['COPY --chown=a\\ b --from=a b c', false],
  ['COPY --chown=a\u00A0--from=a b c', false],
  ['COPY \\\n--from=a b c', false],
])('on Docker, the trigger %j of a base image is safe: %s', (trigger, isSafe) => {
  expect(isSafeDockerTrigger(trigger)).toBe(isSafe);
});
