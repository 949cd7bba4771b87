// A root agent with `--run-as nobody`, real processes, and a leader that the test plays.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Machine } from '../../agent/fingerprint/machine.ts';
import { ProcessRuntime } from '../../agent/runtimes/process/process-runtime.ts';
import { Versions } from '../../agent/sources/versions.ts';
import { placeVolume } from '../../agent/trials/preparation.ts';
import { localIdOf } from '../../agent/users/ids.ts';
import { memoryDirectoryOf } from '../../agent/users/memory-directory.ts';
import { noTracingPrefix } from '../../agent/users/no-tracing.ts';
import { splitDirectory } from '../../agent/users/split-directory.ts';
import { commandAs, resolveUsers, type SystemUser } from '../../agent/users/users.ts';
import { present } from '../../src/lib/assert.ts';
import type { Workload } from '../../src/model/objects.ts';
import { appIds, spareIds } from '../../src/model/services/app-users.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../src/platform/pki/secrets.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { ArchivePeer } from '../agent/archive-peer.ts';
import type { FakeGateway } from '../agent/fake-gateway.ts';
import {
  agentFor,
  assigned,
  forever,
  gateway,
  isPidAlive,
  killServices,
  quick,
  script,
  temporaryDirectory,
} from '../agent/rig.ts';
import { runtimeOptions } from '../agent/runtime-options.ts';
import { builtFile } from '../lib/built.ts';
import { until } from './until.ts';

const agentProgram = builtFile(join(import.meta.dirname, '../agent/agent-process.ts'));
const found = process.getuid?.() === 0 ? resolveUsers({ runAs: 'nobody' }).workloads : undefined;
const nobody = (): SystemUser => present(found, 'the tests run as root');

function runAsNobody(...argv: readonly string[]): {
  readonly status: number | null;
  readonly stdout: string;
} {
  const [program = '', ...args] = commandAs(nobody(), argv);
  return spawnSync(program, args, { cwd: '/', encoding: 'utf8' });
}

/** The agent refuses a Node or a checkout that the user cannot read, or can write. */
const canRun =
  found !== undefined &&
  [process.execPath, agentProgram].every(
    (file) => runAsNobody('test', '-r', file, '-a', '!', '-w', file).status === 0,
  );

const box = newBoxKeys();
const read = (...path: readonly string[]): string => fs.readFileSync(join(...path), 'utf8');
const shell = (line: string, workload: Partial<Workload> = {}): Workload =>
  script('', { command: ['sh', '-c', line], ...workload });

function directoryOfNobody(): string {
  const path = temporaryDirectory();
  fs.chownSync(path, nobody().uid, nobody().gid);
  return path;
}

async function leaderWithHooks(): Promise<FakeGateway> {
  const leader = await gateway();
  return leader;
}

async function splitAgent(
  leader: FakeGateway,
  options: Parameters<typeof agentFor>[1] = {},
): Promise<string> {
  onTestFinished(() => {
    for (const id of leader.agentIds) fs.rmSync(memoryDirectoryOf(id), { recursive: true, force: true });
  });
  const { dataDir } = await agentFor(leader, { runAs: 'nobody', ...options });
  writeKey(dataDir);
  return dataDir;
}

/** After the start, so that agent and leader speak plain text. */
const writeKey = (dataDir: string): void =>
  fs.writeFileSync(join(dataDir, 'credentials.json'), JSON.stringify({ box }), { mode: 0o600 });

/** The secret is in the variable TOKEN and in the file `token`. */
function withSecret(replica: Assigned): Assigned {
  const { version, data, key } = sealSecretFor(
    { generation: 1, publicKey: box.publicKey },
    'token',
    Buffer.from("it's"),
  );
  const usedSecrets = {
    env: { TOKEN: [{ secret: 'token' }] },
    files: [{ secret: 'token', path: 'token' }],
    versions: { token: version },
    bytes: 0,
  };
  return {
    ...replica,
    workload: { ...replica.workload, usedSecrets },
    secrets: { token: { version, data, key } },
  };
}

const logged = (dataDir: string, id: string, last: string): Promise<string> =>
  until(`${id} logs "${last}"`, () => {
    const file = join(dataDir, 'logs', `${id}.log`);
    return fs.existsSync(file) && read(file).includes(last) && read(file);
  });

/** The files and directories below `path` that the user can read or write, except versions, its home and the agent's pid. */
function exposedIn(path: string): readonly string[] {
  const names = fs
    .readdirSync(path, { recursive: true, encoding: 'utf8' })
    .filter((name) => !/^(LOCK|home|sources\/\w+)(\/|$)/.test(name));
  const line =
    'for f; do if [ -w "$0/$f" ] || { [ -f "$0/$f" ] && [ -r "$0/$f" ]; }; then echo "$f"; fi; done';
  return runAsNobody('sh', '-c', line, path, '.', ...names)
    .stdout.split('\n')
    .filter(Boolean)
    .toSorted();
}

describe.skipIf(!canRun)('--run-as', () => {
  test('an attempt can write its output but not replace it, also after a restart of the agent', async () => {
    const leader = await leaderWithHooks();
    const first = await agentFor(leader, { runAs: 'nobody' });
    const path = directoryOfNobody();
    const line =
      'id -un > "$ORION_OUTPUT"; until [ -e gate ]; do sleep 0.05; done; rm -f "$ORION_OUTPUT"; echo again >> "$ORION_OUTPUT"';
    leader.desire(assigned('a', shell(line, { path, restart: 'never', level: 3, run: { name: 'a-1' } })));
    await leader.status('a', { state: 'running' });
    await first.stop();
    await splitAgent(leader, { dataDir: first.dataDir });
    fs.writeFileSync(join(path, 'gate'), '');
    expect((await leader.status('a', { reason: 'COMPLETED' })).output).toBe(btoa('nobody\nagain\n'));
  });

  test('builds, hooks, services and checks run as the user, with their variables, files and secrets', async () => {
    const [leader, peer] = await Promise.all([leaderWithHooks(), ArchivePeer.open()]);
    const dataDir = await splitAgent(leader, { peers: [leader.url, peer.url] });
    const report = (role: string): string =>
      `touch "$HOME/${role}" ${role} && echo "${role} $(id -un) $USER $NAME $TOKEN" > /dev/stderr`;
    const workload = shell(
      `${report('service')}; cat config token; echo; env | grep -c ^ORION_ENV_; echo end; exec sleep 1000`,
      {
        path: '/',
        source: await peer.take({ 'a/b': '' }),
        build: `${report('build')} && npm --version > /dev/null`,
        env: { NAME: 'a $b' },
        files: [{ setting: 'config', path: 'config', data: 'setting ' }],
      },
    );
    leader.desire({
      ...withSecret(assigned('a', workload)),
      hooks: { beforeStart: [{ command: ['sh', '-c', report('hook')] }] },
      health: { ready: { command: ['sh', '-c', 'test -O service -a "$TOKEN" = "$(cat token)"'] } },
    });
    await leader.status('a', { state: 'running', ready: true });
    const lines = (await logged(dataDir, 'a', 'end'))
      .split('\n')
      .filter((line) => !line.startsWith('[orion]'));
    expect(lines).toEqual([
      'build nobody nobody a $b ',
      "hook nobody nobody a $b it's",
      "service nobody nobody a $b it's",
      "setting it's",
      '0',
      'end',
      '',
    ]);
    expect(exposedIn(dataDir)).toEqual(['replicas/a.run.user']);
    const version = present(
      fs.readdirSync(join(dataDir, 'sources')).find((name) => !name.includes('.')),
      'a version',
    );
    leader.desire();
    await until(
      'the link to the secret is gone',
      () => !fs.readdirSync(join(dataDir, 'sources', version)).includes('token'),
    );
  });

  test('services and hooks can use the devices of /dev, but no device file elsewhere', async () => {
    const leader = await leaderWithHooks();
    const dataDir = await splitAgent(leader);
    const path = directoryOfNobody();
    expect(spawnSync('mknod', ['-m', '666', join(path, 'zero'), 'c', '1', '5']).status).toBe(0);
    const line = 'echo $(head -c 1 /dev/zero | wc -c) $(head -c 1 zero 2> /dev/null | wc -c)';
    leader.desire({
      ...assigned('a', shell(`${line}; echo end; exec sleep 1000`, { path })),
      hooks: { beforeStart: [{ command: ['sh', '-c', line] }] },
    });
    expect((await logged(dataDir, 'a', 'end\n')).match(/^\d \d$/gm)).toEqual(['1 0', '1 0']);
  });

  test('a setuid program gives the user nothing', () => {
    const program = join(directoryOfNobody(), 'id');
    fs.copyFileSync('/usr/bin/id', program);
    fs.chmodSync(program, 0o4755);
    expect(runAsNobody(program, '-u').stdout).toBe(`${nobody().uid}\n`);
  });

  test.each(['with', 'without'])(
    '%s Perl, mounts get nodev only for the user, and keep their other options',
    (how) => {
      const programs = temporaryDirectory();
      if (how === 'without') fs.symlinkSync('/bin/false', join(programs, 'perl'));
      const env = { PATH: `${programs}:/usr/bin:/bin` };
      const point = join(temporaryDirectory(), 'a 1%s');
      const show = 'findmnt -no VFS-OPTIONS "$0" | tail -1';
      const line = `mkdir "$0" && mount -t tmpfs a "$0" && mount -t tmpfs -o ro,noexec b "$0" && "$@" && ${show}`;
      const args = [
        '--mount',
        'sh',
        '-c',
        line,
        point,
        ...commandAs(nobody(), ['sh', '-c', `grep -F ' - tmpfs b ' /proc/self/mountinfo | cut -d ' ' -f 6`]),
      ];
      const { stdout } = spawnSync('unshare', args, { cwd: '/', env, encoding: 'utf8' });
      expect(stdout).toBe('ro,nodev,noexec,relatime\nro,noexec,relatime\n');
    },
  );

  /** Runs `line` in its own mount namespace and directory. There, `share` mounts `files` with FUSE, and "$@" runs a program as the user. */
  function withShare(line: string): string {
    const setUp = `mkdir -p files/inner share && mknod -m 666 files/zero c 1 5 || exit
      share() {
        mergerfs -f -o dev,allow_other,cache.attr=0,cache.entry=0 "$PWD/files" share > /dev/null & server=$!
        trap 'kill -9 $server' EXIT
        until test -e share/zero; do kill -0 $server || exit; done
      }`;
    const args = ['--mount', 'sh', '-c', `${setUp}\n${line}`, 'sh', ...commandAs(nobody(), [])];
    return spawnSync('unshare', args, { cwd: directoryOfNobody(), encoding: 'utf8' }).stdout;
  }

  test('a device file on a share does not work for the user', () => {
    const count = 'head -c 1 share/zero | wc -c';
    expect(withShare(`share; ${count}; "$@" ${count}; "$@" ls share`)).toBe('1\n0\ninner\nzero\n');
  });

  test('a hung share, even with a mount inside, delays no start and gets nodev', () => {
    const line = `share; mount -t tmpfs inner share/inner; kill -STOP $server
      timeout -s KILL 20 "$@" grep -c " $PWD/share[^ ]* [^ ]*nodev" /proc/self/mountinfo`;
    expect(withShare(line)).toBe('2\n');
  });

  test('a share that is mounted later reaches a running program', () => {
    const line = `mount --make-rshared / && mkfifo -m 666 started mounted
      "$@" sh -c 'echo > started; read line < mounted; ls share' & program=$!
      read line < started; share; echo > mounted; wait $program`;
    expect(withShare(line)).toBe('inner\nzero\n');
  });

  test('without Perl, a start does not touch file systems whose server may be down', () => {
    const programs = temporaryDirectory();
    const mounts = ['nfs4', 'cifs', 'fuse.sshfs', 'ext4'].map((type) => `echo ${type} rw /${type}`);
    const scripts = { perl: 'exit 127', sed: mounts.join('\n'), mount: 'for last; do :; done; echo "$last"' };
    for (const [name, source] of Object.entries(scripts))
      fs.writeFileSync(join(programs, name), `#!/bin/sh\n${source}\n`, { mode: 0o755 });
    const [program = '', ...args] = commandAs(nobody(), ['/bin/true']);
    const env = { PATH: `${programs}:/usr/bin:/bin` };
    expect(spawnSync(program, args, { cwd: '/', env, encoding: 'utf8' })).toMatchObject({
      status: 0,
      stdout: '/ext4\n',
    });
  });

  test("a workload's variables reach no process of root", async () => {
    const leader = await leaderWithHooks();
    const dataDir = await splitAgent(leader);
    const path = directoryOfNobody();
    // The loader writes one file for each program that sees these variables.
    const env = { LD_DEBUG: 'files', LD_DEBUG_OUTPUT: join(path, 'loader') };
    leader.desire({
      ...withSecret(assigned('a', shell('echo end; exec sleep 1000', { path, env }))),
      hooks: { beforeStart: [{ command: ['/bin/true'] }] },
      health: { ready: { command: ['/bin/true'] } },
    });
    await leader.status('a', { state: 'running', ready: true });
    await logged(dataDir, 'a', 'end');
    const owners = fs
      .readdirSync(path)
      .filter((name) => name.startsWith('loader'))
      .map((name) => fs.statSync(join(path, name)).uid);
    expect(new Set(owners)).toEqual(new Set([nobody().uid]));
  });

  test('a start that fails names the cause, and a message makes a service ready', async () => {
    const leader = await leaderWithHooks();
    await splitAgent(leader);
    const [closed, path] = [temporaryDirectory(), directoryOfNobody()];
    fs.writeFileSync(join(path, 'main.js'), `process.send('up'); ${forever}`);
    const { command: _command, ...node } = script('', { path, runtime: 'node', entry: 'main.js' });
    leader.desire(
      assigned('missing', script('', { command: ['no-such-program'] })),
      assigned('closed', shell('true', { path: closed }), 1),
      assigned(
        'setting',
        shell('true', { files: [{ setting: 's', path: join(closed, 'file'), data: '' }] }),
        2,
      ),
      assigned('code', shell('exit 127', { restart: 'never' }), 3),
      { ...assigned('sends', node, 4), health: { ready: { message: 'up' } } },
    );
    expect((await leader.status('missing', { reason: 'SPAWN_FAILED' })).message).toContain(
      'no-such-program was not found',
    );
    expect((await leader.status('closed', { reason: 'SPAWN_FAILED' })).message).toContain(
      `may not enter the working directory ${closed}`,
    );
    expect((await leader.status('setting', { reason: 'FILE_FAILED' })).message).toContain('EACCES');
    await leader.status('code', { reason: 'CRASHED', exitCode: 127 });
    await leader.status('sends', { ready: true });
    expect(fs.readdirSync(closed)).toEqual([]);
  });

  test('exec and cp have the permissions and groups of the user', async () => {
    const directory = temporaryDirectory();
    const user = { ...nobody(), groups: [nobody().gid, 4_242] };
    const runtime = new ProcessRuntime({
      ...runtimeOptions(directory),
      machine: new Machine(directory, user),
    });
    const path = directoryOfNobody();
    const replica = assigned('a', shell('', { path }));
    const argv = ['sh', '-c', 'echo $(id -G) $(pwd) > /dev/stderr'];
    const terminal = { columns: 80, rows: 24, term: 'dumb' };
    const attached = await runtime.attach({ assigned: replica, ports: {}, argv, terminal });
    expect((await text(attached.output)).trim()).toBe(`${user.gid} 4242 ${path}`);

    fs.mkdirSync(join(path, 'from'));
    const content = Buffer.alloc(3_000_000, 'orion');
    fs.writeFileSync(join(path, 'from/file'), content);
    const archive = await buffer(await runtime.readPath(replica, 'from/file'));
    await runtime.writePath(replica, '.', Readable.from([archive]));
    expect(fs.statSync(join(path, 'file')).uid).toBe(user.uid);
    expect(fs.readFileSync(join(path, 'file')).equals(content)).toBe(true);
    expect(await runtime.isFolder(replica, 'from')).toBe(true);
    await expect(runtime.writePath(replica, 'from', Readable.from([archive]))).rejects.toThrow(
      /EACCES|permission/,
    );
    fs.writeFileSync(join(directory, 'key'), 'private');
    await expect(runtime.readPath(replica, join(directory, 'key'))).rejects.toMatchObject({
      code: 'NOT_FOUND',
    });
  });

  test('runtimes in the home directory of the user are probed as the user', async () => {
    const home = directoryOfNobody();
    const bin = join(home, '.nvm/versions/node/v99.0.0/bin');
    fs.mkdirSync(bin, { recursive: true });
    fs.writeFileSync(join(bin, 'node'), '#!/bin/sh\necho "v99.0.$(id -u)/../.."', { mode: 0o755 });
    const { interpreters } = new Machine(temporaryDirectory(), { ...nobody(), home });
    await interpreters.search();
    expect(interpreters.choose('node', '99')?.version).toBe(`99.0.${nobody().uid}`);
  });

  test('a root agent takes over the directory and the running replicas of an agent that ran as the user', async () => {
    const leader = await leaderWithHooks();
    const [dataDir, path, outside] = [directoryOfNobody(), directoryOfNobody(), temporaryDirectory()];
    const timing = { ...quick, lease: { overMs: 600_000, killMs: 600_000 } }; // It must outlast the takeover.
    const options = { peers: [leader.url], nodeId: 'node-1', dataDir, labels: {}, timing };
    const [program = '', ...args] = commandAs(nobody(), [
      process.execPath,
      agentProgram,
      JSON.stringify(options),
    ]);
    const old = spawn(program, args, { cwd: '/', stdio: 'ignore' });
    onTestFinished(() => {
      old.kill('SIGKILL');
      killServices(leader);
    });
    await until('the old agent is connected', () => leader.hellos.length > 0);
    writeKey(dataDir);
    fs.chownSync(join(dataDir, 'credentials.json'), nobody().uid, nobody().gid);
    const line = 'echo first; until [ -e go ]; do sleep 0.05; done; cat token; echo " second"; exit 7';
    leader.desire({
      ...withSecret(assigned('a', shell(line, { path, restart: 'never' }))),
      onIsolation: 'stop',
    });
    const { pid = 0 } = await leader.status('a', { state: 'running' });
    await logged(dataDir, 'a', 'first');
    await expect(splitAgent(leader, { dataDir })).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
    old.kill('SIGTERM');
    await once(old, 'exit');

    fs.rmSync(join(dataDir, 'credentials.json'));
    fs.writeFileSync(join(outside, 'file'), 'untouched');
    for (const name of ['identity.json.new', 'logs/b.log', 'logs/previous', 'access']) {
      runAsNobody('ln', '-s', join(outside, name.includes('.') ? 'file' : ''), join(dataDir, name));
    }
    runAsNobody(
      'sh',
      '-c',
      'cd "$0" && for d in image-volumes mount-points; do mkdir -p $d && touch $d/db; done',
      dataDir,
    );
    const seen = leader.statuses.length;
    await splitAgent(leader, { dataDir, timing });
    await leader.status('a', { state: 'running', pid }, seen);
    expect(exposedIn(dataDir)).toEqual(['logs/a.log', 'replicas/a.run']);
    const [agentId = ''] = leader.agentIds;
    expect(fs.readdirSync('/dev/shm').filter((name) => name.startsWith(`orion-lease-${agentId}`))).toEqual(
      [],
    );
    expect(isPidAlive(pid)).toBe(true);
    fs.writeFileSync(join(path, 'go'), '');
    await leader.status('a', { exitCode: 7 }, seen);
    expect(await logged(dataDir, 'a', 'second')).toContain("first\nit's second\n");
    leader.desire(assigned('b', shell('echo end; exec sleep 1000')));
    await logged(dataDir, 'b', 'end');
    expect([fs.readdirSync(outside), read(outside, 'file')]).toEqual([['file'], 'untouched']);
  });

  test('a version that a root agent unpacked goes to the user, and unused files are removed without following links', async () => {
    const dataDir = temporaryDirectory();
    const outside = directoryOfNobody();
    fs.writeFileSync(join(outside, 'file'), '');
    const version = join(dataDir, 'sources/unused');
    for (const path of [join(dataDir, 'replicas'), join(version, 'cache')])
      fs.mkdirSync(path, { recursive: true });
    fs.symlinkSync(outside, join(version, 'cache/link'));
    fs.chmodSync(join(version, 'cache'), 0o555);
    splitDirectory(dataDir, nobody());
    expect(fs.statSync(join(version, 'cache')).uid).toBe(nobody().uid);
    await new Versions(dataDir, () => {}).clear([]);
    expect([fs.readdirSync(join(dataDir, 'sources')), fs.readdirSync(outside)]).toEqual([[], ['file']]);
  });

  test('the user owns the data of a volume, but neither its marker nor its place, also after a conversion', async () => {
    const dataDir = directoryOfNobody();
    const old =
      'mkdir -p volumes/old/data && touch volumes/old/data/file volumes/old/volume.json && ln -s /etc volumes/link';
    runAsNobody('sh', '-c', `cd ${dataDir} && ${old}`);
    const leader = await leaderWithHooks();
    await splitAgent(leader, { dataDir });
    const claim = { name: 'new', uid: 'uid', epoch: 1 };
    const replica = assigned(
      'a',
      shell('touch "$ORION_VOLUME_NEW/file"', { volumes: [{ volume: 'new' }], restart: 'never' }),
    );
    leader.desire({ ...replica, volumes: [{ ...claim, isNew: true }] });
    await until('the volume is reported', () => leader.messages.some(({ type }) => type === 'volumes'));
    leader.desire({ ...replica, volumes: [claim] });
    await leader.status('a', { reason: 'COMPLETED' });
    expect(exposedIn(join(dataDir, 'volumes'))).toEqual([
      'new/data',
      'new/data/file',
      'old/data',
      'old/data/file',
    ]);
    expect(fs.readdirSync(join(dataDir, 'volumes'))).toEqual(['.place.json', 'new', 'old']);
  });

  test("root's link to a missing disk of volumes stays, and the user's is replaced", () => {
    const dataDir = temporaryDirectory();
    const link = join(dataDir, 'volumes');
    fs.symlinkSync(join(dataDir, 'unmounted'), link);
    splitDirectory(dataDir, nobody());
    expect([fs.lstatSync(link).isSymbolicLink(), fs.existsSync(link)]).toEqual([true, false]);
    fs.lchownSync(link, nobody().uid, nobody().gid);
    splitDirectory(dataDir, nobody());
    expect(fs.lstatSync(link).isDirectory()).toBe(true);
  });

  test('a data directory that the user could replace, or that holds other files, is refused', async () => {
    const leader = await gateway();
    const parent = directoryOfNobody();
    await expect(splitAgent(leader, { dataDir: join(parent, 'agent') })).rejects.toThrow(
      `can modify ${parent}`,
    );
    await expect(splitAgent(leader, { dataDir: parent })).rejects.toThrow('contains other files');
  });
});

describe.skipIf(!canRun)('the users of apps', () => {
  const ids = { shop: appIds.from + 2, blog: appIds.from + 4, preview: appIds.from + 5 };
  const claim = { name: 'data', uid: 'uid', epoch: 1 };
  const volumes = [{ volume: 'data' }];
  const ofApp = (app: keyof typeof ids, replica: Assigned, more: object = {}): Assigned => ({
    ...replica,
    user: { id: ids[app], app, containerVolumes: [], ...more },
    access: { apps: [], reaches: [], ...(app === 'preview' && { isPreview: true }) },
  });
  const ofService = (name: string, line: string, workload: Partial<Workload> = {}): Assigned => ({
    ...assigned(name, shell(`${line}; echo end; exec sleep 1000`, workload)),
    service: name,
    ...(workload.volumes && { volumes: [claim] }),
  });
  const outputOf = async (dataDir: string, id: string): Promise<readonly string[]> =>
    (await logged(dataDir, id, 'end\n')).split('\n').filter((line) => !/^(\[orion]|end$|$)/.test(line));

  async function createVolume(leader: FakeGateway, replica: Assigned): Promise<void> {
    leader.desire({ ...replica, volumes: [{ ...claim, isNew: true }] });
    await leader.status(replica.assignmentId, { state: 'starting' });
    const version = { epoch: 0, term: 1, version: 0 };
    leader.broadcast({ type: 'volumes.orders', version, wallMs: Date.now(), groups: [], discard: [] });
    await until('the volume is reported', () => leader.messages.some(({ type }) => type === 'volumes'));
  }

  test('another app and a preview can neither read nor kill what an app has, whatever its umask', async () => {
    const [leader, peer] = await Promise.all([leaderWithHooks(), ArchivePeer.open()]);
    const dataDir = await splitAgent(leader, { peers: [leader.url, peer.url] });
    const ofGroup = join(directoryOfNobody(), 'file');
    fs.chmodSync(dirname(ofGroup), 0o770);
    fs.writeFileSync(ofGroup, 'of the group');
    const files = '"$PWD/own" "$ORION_VOLUME_DATA/own" "$HOME/own" /var/tmp/orion-own /dev/shm/orion-own';
    const line = `umask 0; for f in ${files}; do echo "$f" | tee "$f"; done; cat built; node -p 'os.userInfo().username'`;
    const workload = { path: '/', source: await peer.take({ a: '' }), build: 'id -un > built', volumes };
    const shop = ofApp('shop', withSecret(ofService('shop', line, workload)));
    await createVolume(leader, shop);
    leader.desire(shop);
    const { pid } = await leader.status('shop', { state: 'running' });
    const output = await outputOf(dataDir, 'shop');
    expect(output.slice(5)).toEqual(['orion-shop', 'orion-shop']);

    const token = join(dirname(output[0] ?? ''), 'token');
    const paths = [...output.slice(0, 5), token, `/proc/${pid}/environ`, ofGroup].join(' ');
    const tries = `for f in ${paths}; do if cat $f > /dev/null; then echo $f; fi; done 2> /dev/null; kill -0 ${pid} 2> /dev/null && echo kills`;
    const path = temporaryDirectory();
    fs.chmodSync(path, 0o755);
    fs.writeFileSync(join(path, 'try'), tries, { mode: 0o644 });
    const others = { blog: 'blog', preview: 'preview', worker: 'shop' } as const;
    const env = { KEEPS: dirname(ofGroup) };
    const replicas = Object.entries(others).map(([name, app]) =>
      ofApp(app, ofService(name, 'sh try', { path, env })),
    );
    leader.desire(shop, ...replicas);
    expect(await outputOf(dataDir, 'worker')).toEqual(
      expect.arrayContaining([...output.slice(0, 5), token, 'kills']),
    );
    expect(await outputOf(dataDir, 'blog')).toEqual([ofGroup]);
    expect(await outputOf(dataDir, 'preview')).toEqual([]);
  });

  test('replicas of the shared user run on, and pass their files to the user of their app when one of them starts', async () => {
    const leader = await leaderWithHooks();
    const dataDir = await splitAgent(leader);
    const path = directoryOfNobody();
    const write = (files: string): string => `umask 077; for f in ${files}; do id -un >> "$f" || exit; done`;
    const rows = '$ORION_VOLUME_DATA/rows';
    const web = ofService('web', write(`${rows} own $HOME/own`), { path, volumes });
    const worker = ofService('worker', write(rows), { volumes });
    await createVolume(leader, web);
    leader.desire(web, worker);
    const { pid = 0 } = await leader.status('web', { state: 'running' });
    await Promise.all([outputOf(dataDir, 'web'), outputOf(dataDir, 'worker')]);

    const attempt = {
      ...assigned('job', shell(write(rows), { volumes, restart: 'never' })),
      volumes: [claim],
    };
    leader.desire(...[web, worker, attempt].map((one) => ofApp('shop', one, { hadSharedUser: true })));
    await leader.status('job', { reason: 'COMPLETED' });
    const linesOf = (...file: readonly string[]): readonly string[] =>
      read(...file)
        .trim()
        .split('\n');
    expect(linesOf(dataDir, 'volumes/data/data/rows')).toEqual(['nobody', 'nobody', 'nobody']);

    process.kill(pid, 'SIGKILL');
    await until('both have written again', () => linesOf(dataDir, 'volumes/data/data/rows').length === 5);
    await until('web has started', () => read(dataDir, 'logs/web.log').match(/^end$/gm)?.length === 2);
    expect(linesOf(dataDir, 'volumes/data/data/rows').slice(3)).toEqual(['orion-shop', 'orion-shop']);
    for (const directory of [path, join(dataDir, `users/${ids.shop}/home`)])
      expect(linesOf(directory, 'own')).toEqual(['nobody', 'orion-shop']);
  });

  test('an app gets its home with the last write of each of its replicas', async () => {
    const leader = await leaderWithHooks();
    const dataDir = await splitAgent(leader);
    const web = ofService('web', 'true');
    const worker = ofService(
      'worker',
      `id -un >> $HOME/last; trap 'echo ended >> $HOME/last; exit' TERM; echo end; sleep 999 & wait`,
    );
    leader.desire(web, worker);
    const { pid = 0 } = await leader.status('web', { state: 'running' });
    await outputOf(dataDir, 'worker');
    leader.desire(
      ...[web, worker].map((one) => ofApp('shop', one, { hadSharedUser: true })),
      ofApp('blog', ofService('blog', 'true')),
    );
    await outputOf(dataDir, 'blog'); // The agent has the new users.
    process.kill(pid, 'SIGKILL');
    await until(
      'the worker has started again',
      () => read(dataDir, 'logs/worker.log').match(/^end$/gm)?.length === 2,
    );
    expect(read(dataDir, `users/${ids.shop}/home/last`)).toBe('nobody\nended\norion-shop\n');
  });

  test('a link of one app opens no directory of another', async () => {
    const leader = await leaderWithHooks();
    const dataDir = await splitAgent(leader);
    const [own, other] = [directoryOfNobody(), directoryOfNobody()];
    expect(
      spawnSync('sh', [
        '-ec',
        `chown ${ids.shop} ${other}; chmod 700 ${other}; ln -s ${other} ${own}/link; chown -h ${ids.blog} ${own}/link`,
      ]).status,
    ).toBe(0);
    const blog = ofService('blog', 'true', { env: { UPLOADS: `${own}/link` } });
    leader.desire(ofApp('blog', blog, { hadSharedUser: true }));
    await outputOf(dataDir, 'blog');
    expect(fs.statSync(other).mode & 0o7777).toBe(0o700);
  });

  test('a trial runs as the user of its app, on data that the shared user had', async () => {
    const [directory, scratch] = [temporaryDirectory(), temporaryDirectory()];
    const memory = fs.mkdtempSync('/dev/shm/orion-test-');
    onTestFinished(() => fs.rmSync(memory, { recursive: true }));
    for (const path of [directory, scratch, memory]) fs.chmodSync(path, 0o711);
    fs.mkdirSync(join(directory, 'volumes'));
    const data = placeVolume(scratch, 'data');
    fs.mkdirSync(data, 0o700);
    fs.chownSync(data, nobody().uid, nobody().gid);
    const options = runtimeOptions(directory);
    const machine = new Machine(directory, nobody(), { ...options, memory, secrets: memory });
    const workload = shell('id -un > "$ORION_VOLUME_DATA/by"', { path: '/', volumes });
    const trial = await new ProcessRuntime({ ...options, machine }).isolate({
      assigned: ofApp('shop', assigned('a', workload)),
      directory: scratch,
      ports: {},
      signal: new AbortController().signal,
    });
    onTestFinished(() => trial.stop());
    expect(await until('it has ended', () => trial.endOf())).toMatchObject({
      output: '',
      hasSucceeded: true,
    });
    expect(read(data, 'by')).toBe('orion-shop\n');
  });

  test('an app gets a spare id if the machine has a user with its own', () => {
    const directory = temporaryDirectory();
    const spare = localIdOf(nobody().uid, directory);
    expect([spare, localIdOf(nobody().uid, directory)]).toEqual([spareIds.from, spareIds.from]);
    expect([localIdOf(0, directory), localIdOf(ids.shop, directory)]).toEqual([spare + 1, ids.shop]);
  });

  const hasLandlock = Number(spawnSync('perl', ['-e', 'print syscall(444, 0, 0, 1)']).stdout) >= 2;

  test.runIf(hasLandlock)('a program cannot enter the root of another process with its user id', async () => {
    const [program = '', ...args] = commandAs(nobody(), ['sh', '-c', 'echo; exec sleep 1000']);
    const other = spawn(program, args, { cwd: '/' });
    onTestFinished(() => void other.kill('SIGKILL'));
    await once(other.stdout, 'data');
    const line = `cd ${directoryOfNobody()} && mkdir -p a/b && ln -f $(mktemp -p a) a/b && test -d /proc/${other.pid}/root/etc; echo $? $(ls a/b | wc -l)`;
    expect(runAsNobody('sh', '-c', line).stdout).toBe('0 1\n');
    expect(runAsNobody(...noTracingPrefix, 'sh', '-c', line).stdout).toBe('1 2\n');
  });
});

test.runIf(canRun)('a static site serves only what the user can read', async () => {
  const [leader, path] = [await leaderWithHooks(), directoryOfNobody()];
  fs.writeFileSync(join(path, 'public'), '');
  fs.writeFileSync(join(path, 'private'), '', { mode: 0o600 });
  const dataDir = await splitAgent(leader);
  const { command: _command, ...workload } = script('', { path, ports: [{ name: 'http' }] });
  leader.desire(assigned('a', { ...workload, runtime: 'static' }));
  const { ports } = await leader.status('a', { ready: true });
  const statusOf = async (file: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${ports['http']}/${file}`)).status;
  expect([await statusOf('public'), await statusOf('private')]).toEqual([200, 500]);
  await logged(dataDir, 'a', "private'");
});
