// The agent's builder on a real engine (test/apps/engines.ts).

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import os from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Builder } from '../../agent/builds/builder.ts';
import { buildLimits } from '../../agent/builds/limits.ts';
import { markOf, readMark } from '../../agent/runtimes/process/process-table.ts';
import { SecretOpening } from '../../agent/secrets/opening.ts';
import { present } from '../../src/lib/assert.ts';
import { createSha256, randomId } from '../../src/lib/hash.ts';
import type { Workload } from '../../src/model/objects.ts';
import { Engine } from '../../src/platform/engine/engine.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../src/platform/pki/secrets.ts';
import { packSource } from '../../src/platform/tar/packed-source.ts';
import type { BuildReport, BuildState } from '../../src/protocol/agent/builds.ts';
import { assigned, script } from '../agent/rig.ts';
import { canRunApps } from '../apps/app-lab.ts';
import { isDocker } from '../apps/engine-name.ts';
import { image, type LabEngine, type LoneEngine, startLoneEngine } from '../apps/engines.ts';
import { until } from '../e2e/until.ts';
import { startRegistry } from './registry.ts';

let engine: LabEngine;

/** A builder of its own, with the peers' archives in memory. */
class Rig {
  readonly directory = fs.mkdtempSync(join(engine.directory, 'agent-'));
  readonly agentId = randomId();
  readonly uploaded: Buffer[] = [];
  readonly builder: Builder;
  readonly #api = new Engine(() => engine.socket);
  readonly #requests = vi.spyOn(this.#api, 'open');
  output = '';
  #read: ((offset: number) => AsyncIterable<Uint8Array>) | undefined;

  constructor() {
    const { directory, agentId } = this;
    const source = (): AsyncIterable<Uint8Array> | [] => this.#read?.(0) ?? [];
    fs.mkdirSync(join(directory, 'replicas'));
    this.builder = new Builder({
      directory: join(directory, 'builds'),
      agentId,
      nodeId: 'pi-1',
      engine: this.#api,
      secrets: new SecretOpening(agentId, directory),
      archives: {
        async *read() {
          yield* source();
        },
        upload: async ({ read }) => void this.uploaded.push(await buffer(read(0))),
      },
      log: () => {},
    });
    onTestFinished(() => this.builder.close());
  }

  async start(
    files: Record<string, string>,
    fields: Partial<Workload> = {},
    texts: Record<string, string> = {},
    key: 'image' | 'preview' = 'image',
  ): Promise<this> {
    const root = fs.mkdtempSync(join(engine.directory, 'source-'));
    for (const [path, content] of Object.entries(files)) {
      fs.mkdirSync(dirname(join(root, path)), { recursive: true });
      fs.writeFileSync(join(root, path), content);
    }
    const { source, read } = await packSource(root, { fileNames: [], textOf: () => '' });
    const box = newBoxKeys();
    fs.writeFileSync(join(this.directory, 'credentials.json'), JSON.stringify({ box }));
    const secrets = Object.fromEntries(
      Object.entries(texts).map(([name, text]) => [
        name,
        sealSecretFor({ generation: 1, ...box }, name, Buffer.from(text)),
      ]),
    );
    const versions = Object.fromEntries(Object.keys(texts).map((name) => [name, '1']));
    const usedSecrets = { env: {}, files: [], versions, bytes: 0 };
    const workload = script('', { source, dockerfile: { file: 'Dockerfile' }, usedSecrets, ...fields });
    this.#read = read;
    this.builder.onOrder(key, { kind: 'drop' });
    this.output = this.builder.onOrder(key, {
      kind: 'start',
      ...(key === 'preview' && { isPreview: true }),
      pushed: [],
      assigned: { ...assigned('web-0', workload), secrets },
    }).output;
    return this;
  }

  poll(): BuildState {
    const { state, output } = this.builder.onOrder('image', { kind: 'poll', service: 'web' });
    this.output += output;
    return state;
  }

  /** The engine's id of the image that was stored. Throws the message of a failure. */
  async build(...inputs: Parameters<Rig['start']>): Promise<string> {
    await this.start(...inputs);
    await until('the build ends', () => this.poll().kind !== 'running', 300_000);
    const state = this.poll();
    if (state.kind !== 'built') throw new Error(state.kind === 'failed' ? state.message : state.kind);
    // With containerd's image store, the id is not the digest of the configuration.
    const paths = this.#requests.mock.calls.map(([{ path }]) => decodeURIComponent(path));
    return present(paths.findLast((path) => path.endsWith('/get'))?.split('/')[2], 'it was exported');
  }

  get pids(): readonly number[] {
    return namesIn('/proc')
      .map(Number)
      .filter((pid) => readMark(pid) === String(markOf(this.agentId, 'build')));
  }
}

const from = (...lines: readonly string[]): string => [`FROM ${image}`, ...lines].join('\n');
const run = (id: string, command: string): string =>
  engine.cli('run', '--rm', '--network=none', id, '/bin/sh', '-c', command);
const containers = (): string => engine.cli('ps', '--all', '--quiet', ...(isDocker ? [] : ['--external']));

function procFile(pid: number | string, name: string): string {
  try {
    return fs.readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return ''; // It has exited.
  }
}

describe.skipIf(!canRunApps)('builds in an engine', () => {
  let lone: LoneEngine;

  beforeAll(async () => {
    lone = await startLoneEngine();
    engine = lone.engine;
  });
  afterAll(() => lone?.close());

  /** A layer that the engine does not have: busybox, and `word` in the file /origin. */
  function newLayer(word = ''): string {
    const directory = fs.mkdtempSync(join(engine.directory, 'layer-'));
    const [tar, unique] = [join(directory, 'layer.tar'), randomId()];
    fs.copyFileSync(lone.files, tar);
    for (const name of ['origin', unique]) fs.writeFileSync(join(directory, name), word);
    execFileSync('tar', ['-C', directory, '-rf', tar, 'origin', unique]);
    return tar;
  }

  test('stages, arguments and .dockerignore apply', async () => {
    const id = await new Rig().build(
      {
        'docker/web': `ARG BASE=none\nFROM \${BASE} AS First\nARG WORD\nRUN echo "$WORD" \\\n# comment\n > /word\nFROM $BASE AS web\nCOPY --from=first /word /\nCOPY . /app\nFROM web\nRUN false`,
        '.dockerignore': 'docker\nlogs\n!logs/keep\n',
        'logs/old': '',
        'logs/keep': '',
      },
      {
        dockerfile: {
          file: 'docker/web',
          target: 'web',
          args: { BASE: image.replace('localhost/', ''), WORD: 'a&b c' },
        },
      },
    );
    expect(run(id, 'cat /word; busybox find /app -mtime -1')).toBe(
      'a&b c\n/app\n/app/logs\n/app/logs/keep\n',
    );
  });

  test('a secret reaches its step, and stays in neither layers, configuration nor output', async () => {
    const rig = new Rig();
    const token = randomId();
    const Dockerfile = from(
      'COPY . .',
      'RUN --mount=type=secret,id=npm cat /run/secrets/npm && busybox rev /run/secrets/npm > /reversed',
    );
    await rig.build(
      { Dockerfile },
      { dockerfile: { file: 'Dockerfile', secrets: { npm: 'token' } } },
      { token: `${token}\n` },
    );
    const stored = Buffer.concat(rig.uploaded).toString('latin1');
    expect(stored.includes(token.split('').toReversed().join(''))).toBe(true);
    expect([stored.includes(token), stored.includes('.orion-build-secret')]).toEqual([false, false]);
    expect(rig.output).toContain('\n***\n');
    expect(rig.output).not.toContain(token);
  });

  test('a step that was built with one secret is not reused for another', async () => {
    const rig = new Rig();
    const Dockerfile = from('RUN --mount=type=secret,id=env cat /run/secrets/env > /settings');
    for (const env of ['preview', 'production']) {
      const dockerfile = { file: 'Dockerfile', secrets: { env } };
      expect(run(await rig.build({ Dockerfile }, { dockerfile }, { [env]: env }), 'cat /settings')).toBe(env);
    }
  });

  test('a build runs at low priority, shows no secret in the process list, and ends when it is dropped', async () => {
    const token = randomId();
    const Dockerfile = from('RUN --mount=type=secret,id=token echo waiting && sleep 3600');
    const rig = await new Rig().start(
      { Dockerfile },
      { dockerfile: { file: 'Dockerfile', secrets: { token: 'token' } } },
      { token },
    );
    await until(
      'the step runs',
      () => rig.poll().kind === 'running' && rig.output.includes('\nwaiting\n'),
      300_000,
    );
    await until('it is niced', () => rig.pids.some((pid) => procFile(pid, 'stat').split(' ')[18] === '15'));
    expect(namesIn('/proc').filter((pid) => procFile(pid, 'cmdline').includes(token))).toEqual([]);
    expect(rig.pids.filter((pid) => procFile(pid, 'environ').includes(token))).toEqual([]);
    await rig.builder.close();
    await until('nothing is left', () => rig.pids.length === 0 && containers() === '');
  });

  test('a preview that hangs delays no other build', async () => {
    const rig = await new Rig().start(
      { Dockerfile: from('RUN echo waiting && sleep 3600') },
      {},
      {},
      'preview',
    );
    const poll = (): BuildReport =>
      rig.builder.onOrder('preview', { kind: 'poll', service: 'web', isPreview: true });
    await until('its step runs', () => /^waiting$/m.test(poll().output), 300_000);
    const polling = setInterval(poll, 1_000);
    onTestFinished(() => clearInterval(polling));
    expect(run(await rig.build({ Dockerfile: from('RUN echo -n fixed > /word') }), 'cat /word')).toBe(
      'fixed',
    );
    expect(poll().state.kind).toBe('running');
    await rig.builder.close();
    await until('nothing is left', () => containers() === '');
  });

  test('a step that exceeds its memory limit is killed, and the failure says how to raise it', async () => {
    const total = vi.spyOn(os, 'totalmem').mockReturnValue(0);
    onTestFinished(() => total.mockRestore());
    const Dockerfile = from('RUN a=x; while test ${#a} -lt 400000000; do a=$a$a; done; sleep 3600; true');
    await expect(new Rig().build({ Dockerfile })).rejects.toThrow(/512Mi.*resources\.limits\.memory/);
  });

  test('mounts see changed files, cannot write the context, and only the last layers stay in the engine', async () => {
    const rig = new Rig();
    const Dockerfile = from(
      'RUN --mount=target=/src --mount=type=cache,target=/cache ! touch /src/new && cat /src/word >> /cache/all && cat /cache/all > /all',
    );
    const first = await rig.build({ Dockerfile, word: 'one ' });
    const second = await rig.build({ Dockerfile, word: 'two' });
    expect(run(second, 'cat /all')).toMatch(/one two$/);
    await rig.builder.close();
    const left = engine.cli('images', '--all', '--quiet', '--no-trunc');
    expect([left.includes(first), left.includes(second)]).toEqual([false, true]);
  });

  test('a failure has its cause and the last lines', async () => {
    const rig = new Rig();
    await expect(rig.build({ Dockerfile: from('RUN echo $((6 * 7)) && exit 3') })).rejects.toThrow(
      /(status|code:) 3\b.*\n42/s,
    );
    expect(rig.poll()).toMatchObject({ isFaultOfNode: false });
    await expect(rig.build({ Dockerfile: from('COPY dist /') })).rejects.toThrow('.gitignore');
    await expect(rig.build({ other: '' })).rejects.toThrow(/Dockerfile: .*no such file/);
    expect(containers()).toBe('');
  });

  test('a step has no more capabilities than a container, and no files outside its context', async () => {
    const rig = new Rig();
    await rig.build({
      Dockerfile: from('RUN cat /proc/self/status'),
    });
    const sysAdmin = 1n << 21n;
    expect(BigInt(`0x${/^CapBnd:\s+(\w+)/m.exec(rig.output)?.[1]}`) & sysAdmin).toBe(0n);
    for (const line of [
      `COPY ../../../../../..${lone.files} /`,
      `RUN --mount=source=${lone.files},target=/a ls /a`,
    ])
      await expect(rig.build({ Dockerfile: from(line) })).rejects.toThrow('the build failed');
  });

  test.for([
    ['copies several files to "."', ['WORKDIR /app', 'COPY package*.json .']],
    ['writes to a WORKDIR that follows USER', ['USER 1000:1000', 'WORKDIR /app', 'RUN mkdir node_modules']],
    ['has an unused stage that would fail', ['RUN false', `FROM ${image}`, 'RUN true']],
    [
      'has an unused stage on a missing image',
      ['FROM localhost/missing:1', `FROM ${image}`, 'COPY --from=0 /www /a'],
    ],
    [
      'mounts at relative targets',
      [
        'ENV APP=/app',
        'WORKDIR $APP',
        'RUN --mount=source=package.json,target=p.json --mount=type=cache,target=.cache ls /app/p.json /app/.cache',
      ],
    ],
  ] as const)('a Dockerfile that %s is built', async ([, lines]) => {
    const files = { Dockerfile: from(...lines), 'package.json': '{}', 'package-lock.json': '{}' };
    expect(run(await new Rig().build(files), 'echo runs')).toBe('runs\n');
  });

  test('a base image may have layers that the engine has from another image', async () => {
    const Dockerfile = `FROM ${await startRegistry(lone.box, lone.files)}/public/tool:1\nRUN echo built > /word`;
    expect(run(await new Rig().build({ Dockerfile }), 'cat /word')).toBe('built\n');
  });

  test.for(['new', 'known'])('a base image with %s layers may be private', async (kind) => {
    const rig = new Rig();
    const layer = newLayer();
    if (kind === 'known') engine.cli('import', layer, 'localhost/known:1');
    const registry = await startRegistry(lone.box, layer, { asksForLogin: true });
    const files = { Dockerfile: `FROM ${registry}/private/tool:1\nENV A=b` };
    await expect(rig.build(files)).rejects.toThrow('container.credentials');
    const id = await rig.build(files, { container: { credentials: 'login' } }, { login: 'user:password' });
    expect(run(id, 'echo $A')).toBe('b\n');
  });

  test('a base image may have zstd layers', async () => {
    const registry = await startRegistry(lone.box, newLayer('zstd'), { compression: 'zstd' });
    const id = await new Rig().build({ Dockerfile: `FROM ${registry}/public/tool:1\nRUN cp /origin /word` });
    expect(run(id, 'cat /word')).toBe('zstd');
    expect(run(await new Rig().build({ Dockerfile: `FROM ${registry}/public/tool:1` }), 'cat /origin')).toBe(
      'zstd',
    );
  });

  test("a registry's rate limit is named", async () => {
    const registry = await startRegistry(lone.box, lone.files, { isRateLimited: true });
    await expect(new Rig().build({ Dockerfile: `FROM ${registry}/public/tool:1` })).rejects.toThrow(
      'rate limit',
    );
  });

  test.for(['tag', 'digest'])(
    'files are copied from another platform, and the %s still means the native image',
    async (kind) => {
      const rig = new Rig();
      const registry = await startRegistry(lone.box, newLayer('native'), {
        foreign: newLayer('foreign'),
        asksForLogin: true,
      });
      const index = lone.box.inside.do(
        'busybox',
        'wget',
        '-Yoff',
        '-qO-',
        `http://${registry}/v2/public/tool/manifests/1`,
      );
      const version = kind === 'tag' ? ':1' : `@sha256:${createSha256().update(index).digest('hex')}`;
      const base = `${registry}/private/tool${version}`;
      const Dockerfile = `FROM --platform=linux/s390x ${base} AS other\nFROM ${base}\nCOPY --from=other /origin /copy`;
      for (const pull of [undefined, 'always', undefined] as const) {
        const container = { credentials: 'login', pull };
        const id = await rig.build({ Dockerfile }, { container }, { login: 'user:password' });
        expect(run(id, 'cat /origin /copy')).toBe('nativeforeign');
        expect(run(base, 'cat /origin')).toBe('native');
      }
    },
  );

  test('the context arrives whole, whatever its names and sizes', async () => {
    const many = Array.from({ length: 300 }, (_, index) => [`many/${index}`, 'x'] as const);
    const files = { 'a/b': '1', 'a.b': '2', 'a-b/ä': '3', empty: '', large: 'x'.repeat(5_000_000) };
    const id = await new Rig().build({
      Dockerfile: from('WORKDIR /app', 'COPY . .'),
      ...files,
      ...Object.fromEntries(many),
    });
    expect(run(id, 'cat a/b a.b a-b/ä empty; echo; cat large many/* | wc -c')).toBe('123\n5000300\n');
  });

  test('a Dockerfile of the largest size fails with its cause', async () => {
    const Dockerfile = from(`RUN exit 3; ${'x'.repeat(buildLimits.textBytesMax - 100)}`);
    await expect(new Rig().build({ Dockerfile })).rejects.toThrow(/(status|code:) 3\b/);
  });

  test("unchanged steps stay cached, old ones leave the engine's disk, and those of the user stay", async () => {
    const rig = new Rig();
    const [own, shared] = [randomId(), randomId()];
    const versions = Array.from({ length: buildLimits.cachedBuildsMax + 2 }, randomId);
    const isOnDisk = (name = ''): boolean =>
      execFileSync('find', [engine.directory, '-ignore_readdir_race', '-name', name]).length > 0;
    const context = fs.mkdtempSync(join(engine.directory, 'own-'));
    fs.writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\nCOPY . /');
    fs.writeFileSync(join(context, own), '');
    engine.cli('build', context);
    fs.rmSync(context, { recursive: true });
    const stamps = new Set<string>();
    for (const version of versions) {
      const Dockerfile = from(`RUN cat /proc/uptime > /${shared}`, `RUN touch /${version}`);
      stamps.add(run(await rig.build({ Dockerfile }), `cat /${shared}`));
    }
    const now = Date.now() + buildLimits.containerdPruneMs;
    vi.useFakeTimers({ toFake: ['Date'], now, shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    await expect(rig.build({ other: '' })).rejects.toThrow('no such file'); // Each build ends with a clean-up.
    await rig.builder.close();
    await until('the first version is gone', () => !isOnDisk(versions[0]));
    expect([stamps.size, isOnDisk(versions.at(-1)), isOnDisk(own)]).toEqual([1, true, true]);
  });

  test('a base image may not mount or name an image through ONBUILD', async () => {
    const context = fs.mkdtempSync(join(engine.directory, 'trigger-'));
    const trigger = isDocker ? 'COPY --from=localhost/other:1 /a /a' : 'RUN --mount=target=/src true';
    fs.writeFileSync(join(context, 'Dockerfile'), from(`ONBUILD ${trigger}`));
    engine.cli(
      'build',
      ...(isDocker ? [] : ['--format=docker', '--layers=false']),
      '--tag=localhost/trigger:1',
      context,
    );
    await expect(new Rig().build({ Dockerfile: 'FROM localhost/trigger:1' })).rejects.toThrow('its ONBUILD');
  });
});
