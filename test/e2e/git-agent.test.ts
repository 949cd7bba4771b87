// An agent polls, fetches and evaluates repositories, in its sandbox.

import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { gitLimits } from '../../agent/git/limits.ts';
import { prepareCommit } from '../../agent/git/prepare.ts';
import { Sandbox } from '../../agent/git/sandbox.ts';
import { commandAs } from '../../agent/users/users.ts';
import { machineFaultStatus } from '../../src/model/commit-plan.ts';
import { GitAgent, preparationOf } from '../agent/git/git-agent.ts';
import { Repository, serve, temporaryDirectory } from '../agent/git/repository.ts';
import { canRunAs, nobody } from './other-users.ts';
import { until } from './until.ts';

const site = { 'index.html': 'hello' };
const anyCommit = 'a'.repeat(40);

const failure = (message: string, kind = 'failed'): object => ({
  kind,
  message: expect.stringContaining(message),
});

const isInProcessList = (text: string): boolean =>
  execFileSync('ps', ['-eww', '-o', 'args'], { encoding: 'utf8' }).includes(text);

test('a token follows neither a redirect nor a submodule to another server', async () => {
  const agent = new GitAgent();
  const received: (string | undefined)[] = [];
  const other = await serve(({ headers }, response) => {
    received.push(headers.authorization);
    response.writeHead(401, { 'www-authenticate': 'Basic realm="other"' }).end();
  });
  const moved = await serve(({ url }, response) => response.writeHead(301, { location: other + url }).end());
  const shop = new Repository(site);
  shop.git('submodule', 'add', new Repository(site).path, 'theme');
  shop.git('submodule', 'set-url', 'theme', `${other}/theme.git`);
  shop.commit();
  expect(await agent.list({ url: `${moved}/a.git`, secret: 'sesame' })).toEqual(failure('Username'));
  expect(await agent.prepare({ url: await shop.serve(), secret: 'sesame' }, shop.head)).toEqual(
    failure('Username'),
  );
  expect(new Set(received)).toEqual(new Set([undefined]));
});

test('a poll writes nothing, and a commit is prepared after its branch has moved on', async () => {
  const agent = new GitAgent();
  const shop = new Repository(site);
  const first = shop.head;
  shop.commit({ 'index.html': 'later' });
  shop.git('branch', 'feature/a');
  shop.git('tag', 'v1');
  const urls = [shop.path, `file://${shop.path}`, await shop.serve()];
  const branches = ['feature/a', 'main'].map((name) => ({ name, commit: shop.head }));
  for (const url of urls)
    expect(await agent.list({ url })).toEqual({ kind: 'listed', branches, defaultBranch: 'main' });
  expect(fs.readdirSync(agent.directory)).toEqual(['credentials.json']);
  for (const url of urls) {
    expect(await agent.prepare({ url }, first)).toMatchObject({
      kind: 'prepared',
      commit: { id: first, author: 'Ada', message: 'Change files' },
    });
    expect(agent.uploaded('index.html')).toBe('hello');
  }
  expect(fs.readdirSync(join(agent.directory, 'git'))).toEqual([]);
});

test('a bad commit is rejected, but one that cannot be fetched may be tried again', async () => {
  const agent = new GitAgent();
  const { path: url, head } = new Repository({ 'orion.yaml': 'spec: [' });
  expect(await agent.prepare({ url }, head)).toMatchObject({
    ...failure('orion.yaml', 'rejected'),
    commit: { id: head },
  });
  expect(await agent.prepare({ url }, anyCommit)).toEqual(failure('has no branch, tag or commit'));
  expect(await agent.list({ url: `${url}/none` })).toEqual(failure('does not appear to be a git repository'));
});

test('the agent uploads no archive that the planner has replaced with a link', async () => {
  class LinkingSandbox extends Sandbox {
    override async run(program: Parameters<Sandbox['run']>[0]): ReturnType<Sandbox['run']> {
      const exit = await super.run(program);
      const plan = join(program.directory ?? '', 'plan');
      for (const name of fs.readdirSync(plan).filter((one) => one.endsWith('.tar'))) {
        fs.renameSync(join(plan, name), join(plan, 'other'));
        fs.symlinkSync('other', join(plan, name));
      }
      return exit;
    }
  }
  const { path: url, head } = new Repository(site);
  const result = await prepareCommit(
    { type: 'git.prepare', requestId: 1, remote: { url }, preparation: preparationOf(head) },
    {
      directory: temporaryDirectory(),
      mustIsolate: false,
      sandbox: new LinkingSandbox(undefined),
      signal: new AbortController().signal,
      archives: { upload: () => expect.unreachable() },
    },
  );
  expect(result).toMatchObject(failure('.tar is not a regular file', 'rejected'));
});

test.each([
  ['kill -KILL $$', 'rejected'],
  ['exit 134', 'rejected'],
  ['echo "the variable ENOSPC is required" >&2; exit 1', 'rejected'],
  [`exit ${machineFaultStatus}`, 'tried again'],
])('after a planner that ends with `%s`, the commit is %s', async (line, outcome) => {
  class DyingSandbox extends Sandbox {
    override run(program: Parameters<Sandbox['run']>[0]): ReturnType<Sandbox['run']> {
      return super.run(program.hasNetwork ? program : { ...program, argv: ['/bin/sh', '-c', line] });
    }
  }
  const { path: url, head } = new Repository(site);
  const prepared = prepareCommit(
    { type: 'git.prepare', requestId: 1, remote: { url }, preparation: preparationOf(head) },
    {
      directory: temporaryDirectory(),
      mustIsolate: false,
      sandbox: new DyingSandbox(undefined),
      signal: new AbortController().signal,
      archives: { upload: () => expect.unreachable() },
    },
  );
  expect(
    await prepared.then(
      ({ kind }) => kind,
      () => 'tried again',
    ),
  ).toBe(outcome);
});

test('a checkout that outgrows its limit is stopped', async () => {
  const original = { ...gitLimits };
  onTestFinished(() => void Object.assign(gitLimits, original));
  Object.assign(gitLimits, { workBytesMax: 1, sizePollMs: 50 });
  const url = `${await serve(() => {})}/shop.git`;
  expect(await new GitAgent().prepare({ url }, anyCommit)).toEqual(failure('needs more than', 'rejected'));
});

test('a token is in no process list, error or redirected request, and the end of the session leaves nothing', async () => {
  const agent = new GitAgent();
  const secret = randomUUID();
  const challenge = { 'www-authenticate': 'Basic realm="git"' };
  const elsewhere = new Set<string | undefined>();
  const other = await serve(({ headers }, response) => {
    elsewhere.add(headers.authorization);
    response.writeHead(401, challenge).end();
  });
  let held: string | undefined;
  const origin = await serve(({ url = '', headers }, response) => {
    if (headers.authorization === undefined) response.writeHead(401, challenge).end();
    else if (url.startsWith('/moved')) response.writeHead(302, { location: other + url }).end();
    else if (url.startsWith('/echo'))
      response.writeHead(500, { 'content-type': 'text/plain' }).end(`bad ${secret}`);
    else held = headers.authorization;
  });
  expect(await agent.list({ url: `${origin}/echo`, secret })).toEqual(failure('bad ***'));
  expect(await agent.list({ url: `${origin}/moved`, secret })).toMatchObject({ kind: 'failed' });
  expect([...elsewhere]).toEqual([undefined]);

  const url = `${origin}/slow`;
  const prepared = agent.prepare({ url, secret }, anyCommit);
  await until('git has sent the token', () => held !== undefined);
  expect(held).toBe(`Basic ${btoa(`x-access-token:${secret}`)}`);
  expect([url, secret].map(isInProcessList)).toEqual([true, false]);
  agent.session.abort();
  expect(await prepared).toMatchObject({ kind: 'failed' });
  expect(isInProcessList(url)).toBe(false);
  expect(fs.readdirSync(join(agent.directory, 'git'))).toEqual([]);
});

async function shell(
  sandbox: Sandbox,
  script: string,
  directory?: string,
  signal = new AbortController().signal,
): Promise<string> {
  const argv = commandAs(sandbox.user, ['/bin/sh', '-c', script]);
  return (await sandbox.run({ argv, directory, hasNetwork: false, signal })).stdout.trim();
}

test('without root, a program has an empty environment, and its home and its children end with it', async () => {
  const sandbox = new Sandbox(undefined);
  expect(await shell(sandbox, 'env -u PWD -u SHLVL -u _ | cut -d= -f1 | sort | xargs')).toBe(
    'HOME PATH TMPDIR',
  );
  const home = await shell(sandbox, 'touch ~/key; tail -f ~/key & echo ~');
  expect([fs.existsSync(home), isInProcessList(home)]).toEqual([false, false]);
});

describe.skipIf(!canRunAs(nobody))('with root', () => {
  test("a program sees no other's processes, home or checkout, has no network, and leaves no daemon", async () => {
    const sandbox = await Sandbox.open({ mustIsolate: true, log: () => {} });
    const name = randomUUID();
    const work = join(temporaryDirectory(), 'work');
    fs.mkdirSync(work);
    fs.chmodSync(work, 0o777);
    const inside = sandbox.pathOf(work);
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const first = shell(
      sandbox,
      `touch ~/${name}; setsid tail -f ~/${name} & touch ${inside}/file; wait`,
      work,
      stop.signal,
    );
    await until(
      'the first program runs',
      () => fs.existsSync(join(work, 'file')) && isInProcessList(`home/${name}`),
    );
    expect(await shell(sandbox, `find ~ ${inside} ${work} -type f; id -u`)).toBe(String(sandbox.user?.uid));
    expect(await shell(sandbox, 'cat /proc/[0-9]*/comm')).toMatch(/^(sh\s*|cat\s*)+$/);
    expect(await shell(sandbox, 'wc -l < /proc/net/route')).toMatch(/^[01]$/);
    stop.abort();
    await expect(first).rejects.toThrow('aborted');
    expect(isInProcessList(name)).toBe(false);
  });

  test('with --run-as, git does not run where `unshare` fails', async () => {
    const directory = temporaryDirectory();
    fs.writeFileSync(join(directory, 'unshare'), '#!/bin/sh\necho not permitted >&2; exit 1', {
      mode: 0o755,
    });
    vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(Sandbox.open({ mustIsolate: true, log: () => {} })).rejects.toThrow('not permitted');
  });

  test('with --run-as, the git user must be able to read a local repository, and evaluates its PM2 file', async () => {
    const agent = new GitAgent({ mustIsolate: true });
    const { path: url, head } = new Repository({
      'shop.js': '',
      'ecosystem.config.js': `module.exports = { apps: [{ name: 'web', script: 'shop.js', env: { BY: 'uid ' + process.getuid() } }] }`,
    });
    expect(await agent.list({ url })).toMatchObject({ kind: 'failed' });
    execFileSync('chmod', ['-R', 'a+rX', url]);
    expect(await agent.prepare({ url }, head)).toMatchObject({
      plan: { manifests: expect.stringMatching(/"uid [1-9]/) },
    });
  });
});
