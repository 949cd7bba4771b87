// Secrets of replicas: an agent whose leader the test plays, with real processes. The agent's key is written once it runs, so that the two
// speak plain text.

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Workload } from '../../src/model/objects.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../src/platform/pki/secrets.ts';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import { agentFor, assigned, forever, gateway, isPidAlive, script, temporaryDirectory } from './rig.ts';

const box = newBoxKeys();

async function agentWithKey(): Promise<{ leader: FakeGateway; dataDir: string }> {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  writeFileSync(join(dataDir, 'credentials.json'), JSON.stringify({ box }));
  return { leader, dataDir };
}

type Used = Partial<NonNullable<Workload['usedSecrets']>>;

/** `workload` with these secrets, sealed to the agent. */
function using(id: string, workload: Workload, texts: Record<string, string | Buffer>, used: Used): Assigned {
  const sealed = Object.entries(texts).map(([name, text]) => {
    const { version, data, key } = sealSecretFor(
      { generation: 1, publicKey: box.publicKey },
      name,
      Buffer.from(text),
    );
    return [name, { version, data, key }] as const;
  });
  const versions = Object.fromEntries(sealed.map(([name, { version }]) => [name, version]));
  const usedSecrets = { env: {}, files: [], versions, bytes: 0, ...used };
  return { ...assigned(id, { ...workload, usedSecrets }), secrets: Object.fromEntries(sealed) };
}

const writes = (file: string, value: string): string =>
  `require('node:fs').writeFileSync(${JSON.stringify(file)}, ${value}); ${forever}`;

const written = (file: string): Promise<string> =>
  until('it has written', () => (existsSync(file) && readFileSync(file, 'utf8')) || undefined);

test('a replica has its secrets in variables and files, which go with it', async () => {
  const { leader, dataDir } = await agentWithKey();
  const path = temporaryDirectory();
  const source = writes('seen', 'JSON.stringify([process.env.URL, process.env.HOME, process.env.__secrets])');
  const odd = `it's $(odd) \`x\` "ü"\\`;
  leader.desire(
    using(
      'a',
      script(source, { path }),
      { db: `${odd}\n`, key: Buffer.from([0, 255, 10]) },
      {
        env: { URL: ['pg://me:', { secret: 'db' }, '@host'], HOME: [{ secret: 'db' }] },
        files: [{ secret: 'key', path: 'tls.key' }],
      },
    ),
  );
  expect(JSON.parse(await written(join(path, 'seen')))).toEqual([`pg://me:${odd}@host`, odd, null]);
  const file = join(path, 'tls.key');
  expect([...readFileSync(file)]).toEqual([0, 255, 10]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const kept = readlinkSync(file);
  expect(kept).toMatch(/^\/dev\/shm\//);
  const record = readFileSync(join(dataDir, 'replicas', 'a.json'), 'utf8');
  expect(record).not.toContain('odd');

  leader.desire();
  await until('its files are gone', () => !existsSync(kept) && !lstatSync(file, { throwIfNoEntry: false }));
});

test('replicas with a file of the same path: it stays until the last one has ended', async () => {
  const { leader } = await agentWithKey();
  const path = temporaryDirectory();
  const one = (id: string): Assigned =>
    using(
      id,
      script(writes(`${id}-runs`, "'1'"), { path }),
      { key: id },
      {
        files: [{ secret: 'key', path: 'key' }],
      },
    );
  const [a, b] = [one('a'), one('b')];
  leader.desire(a);
  await written(join(path, 'a-runs'));
  leader.desire(a, b);
  await written(join(path, 'b-runs'));
  expect(readFileSync(join(path, 'key'), 'utf8')).toBe('b');
  leader.desire(a);
  await until('it leads to the other one', () => readFileSync(join(path, 'key'), 'utf8') === 'a');
  leader.desire();
  await until('it is gone', () => !lstatSync(join(path, 'key'), { throwIfNoEntry: false }));
});

test('hooks and health checks have the variables, too', async () => {
  const { leader } = await agentWithKey();
  const path = temporaryDirectory();
  const replica = using(
    'a',
    script(forever, { path }),
    { db: 'pass' },
    {
      env: { DB: [{ secret: 'db' }] },
      files: [{ secret: 'db', path: 'db' }],
    },
  );
  leader.desire({
    ...replica,
    hooks: { beforeStart: [{ command: ['/bin/sh', '-c', 'echo "$(cat db) $DB" > new; mv new hooked'] }] },
    health: { ready: { command: ['/bin/sh', '-c', '[ "$DB" = pass ]'], everySeconds: 1 } },
  });
  expect(await written(join(path, 'hooked'))).toBe('pass pass\n');
  await until('it is ready', () =>
    leader.messages.some((message) => message.type === 'status' && message.ready === true),
  );
});

test('commands beside a replica have its secrets also while the agent cannot write', async () => {
  const { leader, dataDir } = await agentWithKey();
  const path = temporaryDirectory();
  const used = { env: { DB: [{ secret: 'db' }] } };
  leader.desire(using('a', script(writes('ran', "'1'"), { path }), { db: 'pass' }, used));
  await written(join(path, 'ran'));
  mkdirSync(join(dataDir, 'replicas', 'a.secrets.new'));
  const actions = [{ command: ['/bin/sh', '-c', 'echo "$DB" | tr a-z A-Z'] as [string, ...string[]] }];
  const run = { id: 'r1', hook: 'afterDeploy', revision: 1, actions } as const;
  leader.broadcast({ type: 'hook.run', service: 'web', assignmentId: 'a', run });
  const { end } = await until('the hook has ended', () =>
    leader.messages.find((message) => message.type === 'hook.end'),
  );
  expect(end).toMatchObject({ hasPassed: true, output: 'PASS' });
});

test.each([
  [
    'was not sent',
    {},
    { env: { A: [{ secret: 'db' }] }, versions: { db: 'x' } },
    /has not sent the secret "db"/,
  ],
  ['holds NUL', { db: 'a\0b' }, { env: { A: [{ secret: 'db' }] } }, /variable A holds NUL/],
  [
    'has no directory',
    { db: 'a' },
    { files: [{ secret: 'db', path: 'no/file' }] },
    /directory .*no does not exist/,
  ],
])('a replica does not start when a secret %s, and says so', async (_what, texts, used, message) => {
  const { leader } = await agentWithKey();
  const path = temporaryDirectory();
  leader.desire(using('a', script(writes('ran', "'1'"), { path, restart: 'never' }), texts, used));
  const failed = await until('it has failed', () =>
    leader.messages.find((one) => one.type === 'status' && one.state === 'failed'),
  );
  expect(failed).toMatchObject({ reason: 'SPAWN_FAILED', message: expect.stringMatching(message) });
  expect(existsSync(join(path, 'ran'))).toBe(false);
});

const password = { texts: { db: 'hunter2/hunter3' }, used: { env: { DB: [{ secret: 'db' }] } } };
const printing = (exitCode: number): [string, ...string[]] => [
  '/bin/sh',
  '-c',
  `echo "with $DB"; exit ${exitCode}`,
];

test('a password that equals a part of a name or of a phrase is masked only where it may be the password', async () => {
  const { leader } = await agentWithKey();
  const source = "console.log('code-server refuses ' + process.env.DB); process.exit(1)";
  const workload = script(source, { path: temporaryDirectory(), restart: 'never' });
  leader.desire({ ...using('a', workload, { db: 'code' }, password.used), service: 'code-server' });
  const { message } = await leader.status('a', { state: 'failed' });
  expect(message).toBe('exited with code 1; it wrote last:\ncode-server refuses ***');
});

test('secrets are masked in the results of hooks, in health checks, and in the end that the next agent finds', async () => {
  const leader = await gateway();
  const path = temporaryDirectory();
  const first = await agentFor(leader);
  const credentials = join(first.dataDir, 'credentials.json');
  writeFileSync(credentials, JSON.stringify({ box }));
  const source = `setInterval(() => { if (require('fs').existsSync('crash')) { console.log('with', encodeURIComponent(process.env.DB)); process.exit(3); } }, 10)`;
  leader.desire({
    ...using('a', script(source, { path, restart: 'never' }), password.texts, password.used),
    hooks: { beforeStart: [{ command: printing(0) }] },
    health: { ready: { command: printing(1), everySeconds: 1 } },
  });
  await until('the check has failed', () =>
    leader.messages.some((one) => one.type === 'status' && one.message?.endsWith('\nwith ***')),
  );
  expect(leader.messages.find((one) => one.type === 'hook.end')).toMatchObject({
    end: { output: 'with ***' },
  });

  await first.stop();
  const { pid = 0 } = await leader.status('a', { state: 'running' });
  writeFileSync(join(path, 'crash'), '');
  await until('it has crashed', () => !isPidAlive(pid));
  // With credentials, the next agent would speak TLS. It reads them in this turn of the event loop.
  renameSync(credentials, `${credentials}.away`);
  const starting = agentFor(leader, { dataDir: first.dataDir });
  await setImmediate();
  renameSync(`${credentials}.away`, credentials);
  await starting;
  expect((await leader.status('a', { exitCode: 3 })).message).toMatch(/\nwith \*\*\*$/);
  expect(JSON.stringify(leader.messages)).not.toContain('hunter');
});

test('output is withheld when the secrets cannot be opened any more', async () => {
  const { leader, dataDir } = await agentWithKey();
  const source = `require('fs').rmSync(${JSON.stringify(join(dataDir, 'credentials.json'))}); console.log(process.env.DB); process.exit(3)`;
  leader.desire(using('a', script(source, { restart: 'never' }), password.texts, password.used));
  expect((await leader.status('a', { exitCode: 3 })).message).toMatch(/^exited with code 3.*\n\(withheld.*$/);
  expect(JSON.stringify(leader.messages)).not.toContain('hunter');
});

test('a secret that was replaced is masked while a replica still has it', async () => {
  const { leader } = await agentWithKey();
  const path = temporaryDirectory();
  const workload = script(
    `setInterval(() => { if (require('fs').existsSync('crash')) { console.log('with', process.env.DB); process.exit(3); } }, 10)`,
    { path, restart: 'never' },
  );
  const replica = using('a', workload, password.texts, password.used);
  leader.desire(replica);
  await leader.status('a', { state: 'running' });
  leader.desire({
    ...replica,
    secrets: using('a', workload, { db: 'another-value' }, password.used).secrets,
  });
  // The hook gets the new value.
  const actions = [
    { command: ['/bin/sh', '-c', '[ "$DB" = another-value ] && touch crash'] as [string, ...string[]] },
  ];
  leader.broadcast({
    type: 'hook.run',
    service: 'web',
    assignmentId: 'a',
    run: { id: 'r1', hook: 'afterDeploy', revision: 1, actions },
  });
  expect((await leader.status('a', { exitCode: 3 })).message).toMatch(/\nwith \*\*\*$/m);
});

test('such a reader neither sees nor finds the values of variables, also in a kept log', async () => {
  const { leader, dataDir } = await agentWithKey();
  const printing = script(`console.log('note: ' + process.env.NOTE); ${forever}`);
  leader.desire(assigned('a', { ...printing, env: { NOTE: 'open-sesame' } }));
  await written(join(dataDir, 'logs', 'a.log'));
  let streamId = 0;
  const read = async (source: object, grep: string): Promise<readonly string[]> => {
    streamId += 1;
    leader.broadcast({
      ...source,
      streamId,
      tail: 10,
      credit: 100,
      withoutSecrets: true,
      select: { grep },
    } as AgentDown);
    const chunks = () =>
      leader.messages.filter((one) => one.type === 'logs.chunk').filter((one) => one.streamId === streamId);
    await until('the end', () => chunks().some(({ end }) => end));
    return chunks().flatMap(({ lines }) => lines.map(({ line }) => line));
  };
  const live = { type: 'logs.open', assignmentId: 'a', follow: false };
  expect([await read(live, 'note'), await read(live, 'sesame')]).toEqual([['note: ***'], []]);
  leader.desire();
  await until('it is kept', () => !existsSync(join(dataDir, 'logs', 'a.log')));
  const kept = { type: 'logs.previous', service: 'web' };
  expect([await read(kept, 'note'), await read(kept, 'sesame')]).toEqual([['note: ***'], []]);
});

test('a kept log is withheld from a reader without secrets, unless it is known to have none', async () => {
  const { leader, dataDir } = await agentWithKey();
  const says = (text: string): Workload => script(`console.log('${text}'); ${forever}`);
  leader.desire(using('a', says('secret'), { key: 'x' }, {}), assigned('b', says('plain'), 1));
  for (const id of ['a', 'b']) await written(join(dataDir, 'logs', `${id}.log`));
  leader.desire();
  await until('both are kept', () =>
    ['a', 'b'].every((id) => !existsSync(join(dataDir, 'logs', `${id}.log`))),
  );
  writeFileSync(join(dataDir, 'logs', 'previous', `${Date.now()}.web.2.c.log`), 'of an earlier release\n');
  leader.broadcast({
    type: 'logs.previous',
    streamId: 1,
    service: 'web',
    tail: 10,
    credit: 100,
    withoutSecrets: true,
  });
  const chunks = () => leader.messages.filter((message) => message.type === 'logs.chunk');
  await until('the end', () => chunks().some(({ end }) => end));
  const lines = chunks().flatMap((chunk) => chunk.lines.map(({ index, line }) => [index, line] as const));
  const withheld = expect.stringContaining('withheld');
  expect(lines.toSorted(([a], [b]) => a - b)).toEqual([
    [0, withheld],
    [1, 'plain'],
    [2, withheld],
  ]);
});
