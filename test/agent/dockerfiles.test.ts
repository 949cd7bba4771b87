// What the engine gets of a user's Dockerfile and source. test/builds runs them.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Progress } from '../../agent/builds/buildkit/progress.ts';
import { BuildContext } from '../../agent/builds/context.ts';
import { isSafeDockerTrigger, type Recipe, recipeOf } from '../../agent/builds/recipe.ts';
import { encode } from '../../src/platform/grpc/protobuf.ts';
import { contextFilter } from '../../src/platform/tar/docker-ignore.ts';
import { encodeHeader, type TarEntry } from '../../src/platform/tar/tar-header.ts';
import { gitIgnoredNote } from '../../src/project/git-ignored.ts';
import { localDisk } from '../../src/project/other-tools/compose/local-disk.ts';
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
  expect([...bases.keys()]).toEqual(['node:22-slim', 'me/tool']);
  expect(text).toBe(
    `ARG V=20\nFROM docker.io/library/node:22-slim AS build\nRUN a  b\nFROM scratch\nCOPY --from=build a b\nCOPY --from=docker.io/me/tool a b\n`,
  );
});

test('stages that the target does not need are neither checked nor pulled', () => {
  const { text, bases } = recipe(
    'FROM oci:/x AS v20\nRUN --mount=type=ssh <<END\nEND\nFROM a\nFROM b AS v22\nFROM c AS mounted\nFROM v${V:-22}\nCOPY --from=1 a b\nRUN --mount=from=mounted,target=/a true',
  );
  expect([...bases.keys()]).toEqual(['a', 'b', 'c']);
  expect(text).toMatch(/^FROM \S+\/a\n.*\nFROM v22\nCOPY --from=0 a b\n/s);
});

test('a stage for another platform gives its files, but runs nothing', () => {
  const text =
    'FROM --platform=linux/s390x a AS other\nFROM other AS derived\nSTEP\nFROM scratch\nCOPY --from=derived a b';
  expect([...recipe(text.replace('STEP', 'COPY a b')).bases.values()]).toEqual([
    { image: 'a', platform: 'linux/s390x' },
  ]);
  expect(() => recipe(text.replace('STEP', 'RUN true'))).toThrow(/^Dockerfile:2: .*linux\/s390x/);
});

test('older Podman gets the target of a mount as an absolute path', () => {
  const mount = 'RUN --mount=target=./c true';
  const { text } = recipe(
    `FROM scratch AS first\nENV A /a\nWORKDIR $A\nFROM first\nARG V\nWORKDIR b$V\n${mount}`,
  );
  expect(text).toContain('target=/a/b22/c ');
  expect(() => recipe(`FROM scratch\nWORKDIR /a,rw,id=\n${mount}`)).toThrow('absolute path');
});

test.each([
  [41, 'RUN true', false],
  [41, 'COPY --chmod=644 a b', true],
  [42, 'RUN true', true],
])('Docker with the API 1.%i builds %j with BuildKit: %s', (apiMinor, line, needsBuildKit) => {
  const dockerfile = { file: 'Dockerfile', args: { BUILDKIT_SYNTAX: 'me/frontend' } };
  const input = { dockerfile, cacheScope: '', sourceDigest: '', engine: { podman: undefined, apiMinor } };
  const made = recipeOf(`FROM scratch\n${line}`, input);
  expect([made.needsBuildKit, made.args]).toEqual([needsBuildKit, {}]);
});

test("the output of BuildKit's parallel steps is passed on in whole lines", () => {
  let output = '';
  const progress = new Progress((text) => (output += text));
  const logs = [
    encode({ 1: 'a', 4: 'sec' }),
    encode({ 1: 'b', 4: 'other\n' }),
    encode({ 1: 'a', 4: 'ret\nend' }),
  ];
  progress.add(encode({ 3: logs }));
  progress.close();
  expect(output.trimEnd()).toBe('other\nsecret\nend');
});

test('a warning names the files that only .gitignore keeps out of a build', () => {
  const directory = temporaryDirectory();
  const rules = {
    '.gitignore': '*.conf\ndist\n.env',
    '.dockerignore': 'docker.conf',
    '.orionignore': 'orion.conf\n!sent.conf',
  };
  for (const [name, text] of Object.entries(rules)) writeFileSync(join(directory, name), text);
  for (const name of ['dist', 'etc']) mkdirSync(join(directory, name));
  for (const name of [
    'Dockerfile',
    '.env',
    'docker.conf',
    'orion.conf',
    'sent.conf',
    'dist/a',
    'etc/site.conf',
  ])
    writeFileSync(join(directory, name), 'x');
  expect(gitIgnoredNote(directory, 'Dockerfile', new Set([join(directory, '.env')]))).toContain(
    'keeps dist/, etc/site.conf out',
  );
  expect(localDisk().buildIn(directory, undefined)).toMatchObject({
    note: expect.stringContaining('site.conf'),
  });
  writeFileSync(join(directory, '.dockerignore'), '**/*.conf\ndist\n.env');
  expect(gitIgnoredNote(directory, 'Dockerfile')).toBeUndefined();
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
  ['ADD https://example.org/a.git#main /a', 'git repository needs'],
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
