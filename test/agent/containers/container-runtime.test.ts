import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Answer } from '../../../agent/hooks/command.ts';
import { AppNetworks } from '../../../agent/runtimes/containers/app-networks.ts';
import { writeRun } from '../../../agent/runtimes/containers/container-run.ts';
import { ContainerRuntime } from '../../../agent/runtimes/containers/container-runtime.ts';
import type { RuntimeOptions } from '../../../agent/runtimes/runtime.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { newBoxKeys } from '../../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../../src/platform/pki/secrets.ts';
import { freePorts } from '../../e2e/ports.ts';
import { until } from '../../e2e/until.ts';
import { agentFor, assigned as assignment, gateway, isPidAlive, script, temporaryDirectory } from '../rig.ts';
import { handleOf, RuntimeRig, runtimeSuite } from '../runtime-suite.ts';
import { image, noContainers, TestEngine } from './engine.ts';
import { Registry } from './registry.ts';

// These tests run in the machine's own network namespace, whose firewall they must not change.
vi.mock('../../../agent/runtimes/containers/bridge-firewall.ts', async (original) => ({
  ...(await original<object>()),
  forgetBridge: async () => {},
}));

const obstacle = noContainers();
const engine = obstacle === undefined ? await TestEngine.start() : undefined;
afterAll(() => engine?.remove());
process.env['CONTAINER_HOST'] = `unix://${engine?.socket}`;

const make = (options: RuntimeOptions): ContainerRuntime =>
  new ContainerRuntime(options, () => [engine?.socket ?? '']);

const container = (workload: Partial<Workload>): Workload => {
  const { command: _command, ...rest } = script('', {
    runtime: 'container',
    image,
    path: '/',
    restart: 'never',
  });
  return { ...rest, ...workload };
};
const shell = (source: string, workload: Partial<Workload> = {}): Workload =>
  container({ command: ['/bin/sh', '-c', source, 'sh'], ...workload });
const forever = 'while :; do sleep 0.05; done';

/** What a container writes until it ends. */
async function outputOf(rig: RuntimeRig, ports: Readonly<Record<string, number>> = {}): Promise<string> {
  const { started, exited } = await rig.start(make(rig.options), ports);
  handleOf(started);
  await exited;
  return rig.logs;
}

/** Gives a replica secrets as a leader does. */
function giveSecrets(rig: RuntimeRig, texts: Readonly<Record<string, string>>): void {
  const box = newBoxKeys();
  writeFileSync(join(rig.directory, 'credentials.json'), JSON.stringify({ box }));
  const sealed = Object.entries(texts).map(([name, secret]) => {
    const known = { generation: 1, publicKey: box.publicKey };
    const { version, data, key } = sealSecretFor(known, name, Buffer.from(secret));
    return [name, { version, data, key }] as const;
  });
  Object.assign(rig.assigned, { secrets: Object.fromEntries(sealed) });
}

const versionsOf = (...names: readonly string[]): Record<string, string> =>
  Object.fromEntries(names.map((name) => [name, '1']));

describe.skipIf(obstacle !== undefined)(
  `with podman${obstacle === undefined ? '' : ` (${obstacle})`}`,
  () => {
    // The suite gives programs files below this folder.
    const mounts = [{ source: tmpdir(), target: tmpdir() }];
    runtimeSuite('containers', make, {
      orderly: shell(`trap 'echo stopped; exit 7' TERM; echo started; ${forever}`, { mounts }),
      stubborn: shell(`trap 'echo ignored' TERM; echo started; ${forever}`),
      writer: shell('i=0; while [ $i -lt 20000 ]; do i=$((i+1)); echo "line $i"; done; exit 3'),
      teller: shell('printf "%s\\n" "$@" "$GREETING" "$PORT" "$PORT_ADMIN" "$ORION_REPLICA_ID"'),
      missing: container({ command: ['no-such-program'] }),
    });

    test('an image runs its own command where its service has none', async () => {
      expect(await outputOf(new RuntimeRig(make, container({})))).toBe('from the image\n');
      const args = ['/bin/echo', 'other'];
      expect(await outputOf(new RuntimeRig(make, container({ args })))).toBe('other\n');
    });

    test('Watchtower skips a container, even one that asks for updates', async () => {
      const label = 'com.centurylinklabs.watchtower.enable';
      const rig = new RuntimeRig(make, shell(forever, { container: { labels: { [label]: 'true' } } }));
      handleOf((await rig.start(rig.runtime(), {})).started);
      const listed = (value: string): unknown =>
        engine?.podman('ps', '--quiet', `--filter=label=${label}=${value}`);
      expect([listed('true'), listed('false')]).toEqual(['', expect.stringMatching(/\w/)]);
    });

    test('a mount with propagation shows what the node mounts later', async () => {
      const [source, inner] = [temporaryDirectory(), 'disk'];
      execFileSync('mount', ['-t', 'tmpfs', '--make-shared', 'none', source]);
      onTestFinished(() => void execFileSync('umount', ['--recursive', '--lazy', source]));
      const waits = `echo started; until cat /data/${inner}/file 2>/dev/null; do sleep 0.05; done`;
      const rig = new RuntimeRig(
        make,
        shell(waits, { mounts: [{ source, target: '/data', propagation: 'rslave' }] }),
      );
      handleOf((await rig.start(rig.runtime(), {})).started);
      await rig.hasWritten('started\n');
      execFileSync('mount', ['-t', 'tmpfs', '--mkdir', 'none', join(source, inner)]);
      writeFileSync(join(source, inner, 'file'), 'mounted\n');
      await expect.poll(() => rig.logs).toContain('started\nmounted\n');
    });

    test('the engine mounts a share, at each start', async () => {
      // A file system that needs no server.
      const shares = [{ type: 'tmpfs' as 'nfs', device: 'tmpfs', options: 'mode=713', target: '/films' }];
      const workload = shell('busybox grep /films /proc/mounts', { container: { shares } });
      for (const _ of [1, 2]) expect(await outputOf(new RuntimeRig(make, workload))).toContain('mode=713');
    });

    test('a share gets its password, and a container does not start without its share', async () => {
      const shares = [
        { type: 'cifs' as const, device: 'no-share', options: 'user=me', password: 'nas', target: '/films' },
      ];
      const usedSecrets = { versions: versionsOf('nas'), env: {}, files: [], bytes: 9 };
      const rig = new RuntimeRig(make, shell('echo ran', { container: { shares }, usedSecrets }));
      giveSecrets(rig, { nas: 'hunter,2\n' });
      const { started } = await rig.start(rig.runtime(), {});
      expect(JSON.stringify(started)).toMatch(/mounting volume/);
      expect(engine?.podman('volume', 'ls', '--format={{.Options}}')).toContain('user=me,password=hunter,,2');
    });

    test.runIf(process.getuid?.() === 0).each([
      ['fails at once', 'exit 32', undefined],
      ['responds late', 'sleep 2.1', undefined],
      ['is off', 'sleep 2.1; exit 32', 'the server nas of the share //nas/films does not respond'],
    ])('the agent tries a share before the engine would wait for it: it %s', async (_, ending, problem) => {
      const bin = temporaryDirectory();
      writeFileSync(join(bin, 'mount'), `#!/bin/sh\necho "$@" > ${bin}/asked; ${ending}\n`, { mode: 0o755 });
      vi.stubEnv('PATH', `${bin}:${process.env['PATH']}`);
      onTestFinished(() => void vi.unstubAllEnvs());
      const shares = [{ type: 'cifs' as const, device: '//nas/films', password: 'nas', target: '/films' }];
      const usedSecrets = { versions: versionsOf('nas'), env: {}, files: [], bytes: 9 };
      const rig = new RuntimeRig(make, shell('', { container: { shares }, usedSecrets }));
      giveSecrets(rig, { nas: 'hunter2' });
      const runtime = rig.runtime() as ContainerRuntime;
      const probe = runtime.probeShares(rig.assigned, new AbortController().signal);
      expect(await probe.catch(({ message }: Error) => message)).toBe(problem);
      expect(readFileSync(join(bin, 'asked'), 'utf8')).toContain(
        '-t cifs -o password=hunter2 -- //nas/films',
      );
    });

    test('a model server gets its port in its command, arguments and variables', async () => {
      const fields = { ports: [{ name: 'http' }], args: ['${port}'], env: { AT: ':${port}' } };
      const rig = new RuntimeRig(make, shell('echo ${port} $1 $AT', { ...fields, servesModel: true }));
      const [http = 0] = await freePorts(1);
      expect(await outputOf(rig, { http })).toBe(`${http} ${http} :${http}\n`);
    });

    test('an attempt of a job reads its input to the end', async () => {
      const run = { name: 'a-1', input: { data: 'x'.repeat(250_000) } };
      const rig = new RuntimeRig(make, shell('read -r line; echo ${#line}', { run }));
      Object.assign(rig.assigned, { service: 'job/a' });
      expect(await outputOf(rig)).toBe('250000\n');
    });

    test('a container has its user, and files and folders of its service', async () => {
      const directory = temporaryDirectory();
      chmodSync(directory, 0o755);
      writeFileSync(join(directory, 'given'), 'given');
      const source = 'pwd; id -u; cat /data/given own /etc/other; touch /data/new 2>/dev/null || echo no';
      const rig = new RuntimeRig(
        make,
        shell(source, {
          container: { user: 'app' },
          mounts: [{ source: directory, target: '/data', readOnly: true }],
          files: [
            { setting: 'a', path: 'own', data: ' setting' },
            { setting: 'b', path: '/etc/other', data: ' other\n' },
          ],
        }),
      );
      expect(await outputOf(rig)).toBe('/work\n1000\ngiven setting other\nno\n');
    });

    test('a port with a target leads from loopback to the program', async () => {
      const source = `echo "$PORT"; while :; do printf 'HTTP/1.0 200 OK\\r\\n\\r\\nhello' | nc -l -p 8080; done`;
      const ports = [
        { name: 'http', target: 8080 },
        { name: 'same', target: 8080 },
      ];
      const rig = new RuntimeRig(make, shell(source, { ports }));
      const [http = 0, same = 0] = await freePorts(2);
      const { started } = await rig.start(rig.runtime(), { http, same });
      handleOf(started);
      await rig.hasWritten('8080\n');
      for (const port of [http, same]) {
        const get = ['busybox', 'wget', '-qO-', '-Y', 'off', `http://127.0.0.1:${port}/`];
        const [program = '', ...args] = [...(engine?.networkPrefix ?? []), ...get];
        const answer = await until('it answers', () =>
          execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }),
        );
        expect(answer).toBe('hello');
      }
    });

    test('secrets are variables and files of a container, and stand in no file of its node', async () => {
      const source = 'echo "$URL"; cat /run/key; id -u';
      const usedSecrets = {
        env: { URL: ['db://', { secret: 'word' }] },
        files: [{ secret: 'key', path: '/run/key' }],
        versions: versionsOf('word', 'key'),
        bytes: 0,
      };
      const rig = new RuntimeRig(make, shell(source, { usedSecrets, container: { user: 'app' } }));
      giveSecrets(rig, { word: 'hidden\n', key: 'of a door\n' });
      expect(await outputOf(rig)).toBe('db://hidden\nof a door\n1000\n');
      const directory = rig.options.secrets.filesOf(rig.assigned.assignmentId);
      // An agent that is not root writes them again at the next start.
      expect(readdirSync(directory).map((name) => statSync(join(directory, name)).mode & 0o777)).toEqual([
        0o644,
      ]);
      rig.runtime().remove(rig.assigned);
      expect(existsSync(directory)).toBe(false);
    });

    test('a file or command gets the values of variables, and a file may be executable', async () => {
      const usedSecrets = {
        env: { WORD: [{ secret: 'word' }] },
        files: [{ secret: 'conf', path: '/run/conf' }],
        versions: versionsOf('word', 'conf'),
        bytes: 0,
      };
      const rig = new RuntimeRig(
        make,
        shell("/start '${WORD}' '${PLAIN}'; cat /run/conf", {
          env: { PLAIN: 'open${WORD}', OTHER: 'unused' }, // A value is not substituted again.
          usedSecrets,
          files: [{ setting: 'start', path: '/start', data: "#!/bin/sh\necho $@ '${PLAIN}'" }],
          container: { substitute: ['WORD', 'PLAIN'], executable: ['/start'] },
        }),
      );
      giveSecrets(rig, { word: 'hidden', conf: '${WORD} ${PLAIN} ${OTHER}\n' });
      expect(await outputOf(rig)).toBe('hidden open${WORD} open${WORD}\nhidden open${WORD} ${OTHER}\n');
    });

    test('a check gets them, too, without a shell', async () => {
      const usedSecrets = {
        env: { WORD: [{ secret: 'word' }] },
        files: [],
        versions: versionsOf('word'),
        bytes: 0,
      };
      const rig = new RuntimeRig(
        make,
        shell('sleep 1000', { usedSecrets, container: { substitute: ['WORD'] } }),
      );
      giveSecrets(rig, { word: 'a="b c"' });
      const runtime = rig.runtime();
      await rig.start(runtime, {});
      const argv = ['echo', '-p${WORD}', '${PATH}'];
      const end = await new Promise((resolve) =>
        runtime.runBeside({ assigned: rig.assigned, ports: {}, argv }, resolve),
      );
      expect(end).toMatchObject({ output: '-pa="b c" ${PATH}' });
    });

    test('an image is fetched once for all replicas that wait for it, and a private one with the secret of its service', async () => {
      // Podman does not fetch a layer that another test has pulled, so this one has a further file.
      const files = join(temporaryDirectory(), 'files.tar');
      copyFileSync(engine?.files ?? '', files);
      execFileSync('tar', ['-rf', files, '-C', import.meta.dirname, 'registry.ts']);
      const registry = await Registry.open(files);
      onTestFinished(() => registry.close());
      const runtime = make(new RuntimeRig(make, container({})).options);
      const fetchAs = (
        workload: Partial<Workload>,
      ): { rig: RuntimeRig; failure: Promise<string | undefined> } => {
        const rig = new RuntimeRig(make, container(workload));
        giveSecrets(rig, { registry: 'user:password' });
        return { rig, failure: make(rig.options).obtain(rig.assigned, () => true) };
      };
      const open = `${registry.address}/public/tool:1`;
      const both = [
        new RuntimeRig(make, container({ image: open })),
        new RuntimeRig(make, container({ image: open })),
      ];
      expect(await Promise.all(both.map(({ assigned }) => runtime.obtain(assigned, () => true)))).toEqual([
        undefined,
        undefined,
      ]);
      expect(registry.fetched).toBe(1);

      const secret = `${registry.address}/private/tool:1`;
      expect(await fetchAs({ image: secret }).failure).toMatch(
        /name a secret with USER:PASSWORD in container.credentials/,
      );
      const usedSecrets = { env: {}, files: [], versions: versionsOf('registry'), bytes: 0 };
      const known = fetchAs({ image: secret, container: { credentials: 'registry' }, usedSecrets });
      expect(await known.failure).toBeUndefined();
      expect(known.rig.logs).toMatch(/fetches the image .*\n.*has the image/);
      expect(await fetchAs({ image: `${registry.address}/public/tool:2` }).failure).toMatch(
        /there is no image .*tool:2/,
      );
      const never = fetchAs({ image: `${registry.address}/public/other:1`, container: { pull: 'never' } });
      expect(await never.failure).toMatch(/container.pull is never/);
    });

    test('an agent fetches the image of a service before it starts one', async () => {
      const registry = await Registry.open(engine?.files ?? '');
      onTestFinished(() => registry.close());
      const leader = await gateway();
      leader.desire(assignment('a', container({ image: `${registry.address}/public/tool:1` })));
      await agentFor(leader);
      await leader.status('a', { state: 'exited', reason: 'COMPLETED' });
    });

    test('a container that needs more memory than its limit says so', async () => {
      const resources = { cpu: 0, memory: 0, limits: { memory: 16 * 2 ** 20 } };
      const rig = new RuntimeRig(make, shell('tail /dev/zero', { resources }));
      await outputOf(rig);
      expect(rig.runtime().endOf(rig.assigned)).toMatchObject({
        code: 137,
        outOfMemory: 'it needed more memory than its limit of 16Mi, and was killed',
      });
    });

    test('a container runs on without its engine, which tells its end later', async () => {
      const rig = new RuntimeRig(make, shell(`trap 'echo stopped; exit 7' TERM; echo started; ${forever}`));
      const runtime = rig.runtime();
      const { started, exited } = await rig.start(runtime);
      const handle = handleOf(started);
      await rig.hasWritten('started');
      await engine?.stop();
      expect(runtime.isAlive(handle)).toBe(true);
      expect(runtime.signal(rig.assigned, handle, 'SIGTERM')).toBe(true);
      await until('its process has ended', () => !isPidAlive(handle.pid));
      expect(runtime.isGone(rig.assigned, handle)).toBe(false);
      await engine?.serve();
      await exited;
      expect(runtime.endOf(rig.assigned)).toEqual({ kind: 'exited', code: 7, signal: undefined });
      expect(rig.logs).toBe('started\nstopped\n');
    });

    test('a command in a container is connected to streams, and files go in and out', async () => {
      const rig = new RuntimeRig(make, shell(forever));
      const { assigned } = rig;
      const runtime = rig.runtime();
      handleOf((await rig.start(runtime)).started);
      const argv = ['/bin/sh', '-c', 'cat; echo bad >&2; exit 3'];
      const attached = await runtime.attach({ assigned, ports: {}, argv });
      attached.input.end('given');
      expect(
        await Promise.all([text(attached.output), text(present(attached.errorOutput, 'no terminal'))]),
      ).toEqual(['given', 'bad\n']);
      expect(await attached.ended).toEqual({ code: 3 });
      const terminal = { columns: 70, rows: 20, term: 'vt100' };
      const shown = await runtime.attach({
        assigned,
        ports: {},
        argv: [
          '/bin/sh',
          '-c',
          'until [ -n "$(stty size 2>&-)" ]; do sleep 0.05; done; stty size; echo $TERM',
        ],
        terminal,
      });
      expect(await text(shown.output)).toBe('20 70\r\nvt100\r\n');

      expect(await runtime.isFolder(assigned, '/etc')).toBe(true);
      expect(await runtime.isFolder(assigned, '/etc/passwd')).toBe(false);
      await runtime.writePath(assigned, '/tmp', await runtime.readPath(assigned, '/etc/group'));
      expect(await text(await runtime.readPath(assigned, '/tmp/group'))).toContain('app:x:1000:');
      const device = Readable.from([execFileSync('tar', ['-C', '/dev', '-cf', '-', 'null'])]);
      await expect(runtime.writePath(assigned, '/tmp', device)).rejects.toMatchObject({ code: 'INVALID' });
      await expect(runtime.readPath(assigned, '/tmp/null')).rejects.toMatchObject({ code: 'NOT_FOUND' });
      await expect(runtime.readPath(assigned, '/nothing')).rejects.toThrow('/nothing does not exist');
    });

    test('commands of hooks run in a container of their own, before and beside that of the service', async () => {
      const workload = shell(forever, {
        env: { GREETING: 'hello' },
        files: [{ setting: 'a', path: 'own', data: 'x\n' }],
      });
      const rig = new RuntimeRig(make, workload);
      const logFile = join(rig.directory, 'hook.log');
      writeFileSync(logFile, '');
      const run = (source: string, signal = new AbortController().signal): Promise<Answer> => {
        const argv = ['/bin/sh', '-c', source];
        const hook = {
          assigned: rig.assigned,
          ports: {},
          argv,
          variables: { ORION_HOOK: 'beforeStart' },
          logFile,
        };
        return make(rig.options).runHook(hook, signal);
      };
      expect(await run('echo $GREETING $ORION_HOOK; cat own; exit 3')).toEqual({
        hasPassed: false,
        words: 'exited with code 3',
        output: 'hello beforeStart\nx',
      });
      expect(readFileSync(logFile, 'utf8')).toBe('hello beforeStart\nx\n');
      expect(await run('true')).toMatchObject({ hasPassed: true });
      const ended = new AbortController();
      const answer = run(`trap 'exit 0' TERM; echo runs; ${forever}`, ended.signal);
      await until('it runs', () => readFileSync(logFile, 'utf8').endsWith('runs\n'));
      ended.abort();
      expect(await answer).toEqual({ hasPassed: false, words: 'was ended', output: 'runs' });
      const late = new AbortController();
      const stubborn = run(`trap '' TERM; echo stays; ${forever}`, late.signal);
      await until('it runs', () => readFileSync(logFile, 'utf8').endsWith('stays\n'));
      const pid = Number(engine?.podman('ps', '--latest', '--format={{.Pid}}'));
      expect(isPidAlive(pid)).toBe(true);
      late.abort();
      await stubborn;
      expect(isPidAlive(pid)).toBe(false);
      // The replica must start with the image of its hooks, so that record lasts as long as it does.
      const left = (): string[] => readdirSync(join(rig.directory, 'replicas'));
      expect(left()).toEqual([expect.stringMatching(/\.run\.image$/)]);
      make(rig.options).remove(rig.assigned);
      expect(left()).toEqual([]);
    });

    test('a container joins and leaves a shared network without a warning', async () => {
      const podman = present(engine, 'it has started').cli;
      const rig = new RuntimeRig(make, shell(forever));
      const agentId = 'sharing-agent';
      const labels = Object.entries({ agent: agentId, app: 'shop', service: 'web', assignment: 'web-0' });
      const own = 'orion-shop-0123456789';
      for (const name of [own, 'edge']) podman('network', 'create', name);
      const options = [`--network=${own}`, ...labels.map(([key, value]) => `--label=orion.${key}=${value}`)];
      const id = podman('run', '--detach', ...options, image, '/bin/sleep', '3600').trim();
      onTestFinished(() => void podman('network', 'rm', '--force', '--time=0', own, 'edge'));
      const { networks } = make({ ...rig.options, agentId });
      const stateWith = async (...names: readonly string[]): Promise<object> => {
        const joined = names.map((name) => ({ name, aliases: ['web'], creates: false }));
        const web = { app: 'shop', networks: [...names], ownNames: [], engine: joined };
        const warned = new Set<string>();
        networks.follow({ members: { web }, claims: [] });
        // A second scan would find the work done, and withdraw the warning.
        networks.onChange = () => networks.warningsOf('web-0').forEach((one) => warned.add(one));
        await networks.scan();
        const inspected = podman('inspect', '--format={{json .NetworkSettings.Networks}}', id);
        const all = Object.keys(JSON.parse(inspected) as object).toSorted();
        return { all, warnings: [...warned, ...networks.warningsOf('web-0')] };
      };
      expect(await stateWith('edge')).toEqual({ all: ['edge', own], warnings: [] });
      expect(await stateWith()).toEqual({ all: [own], warnings: [] });
    });

    test('after a boot, the network of an app outlasts its container', async () => {
      const podman = present(engine, 'it has started').cli;
      const rig = new RuntimeRig(make, shell('true'));
      const agentId = 'booted-agent';
      const runtime = make({ ...rig.options, agentId });
      const names = new AppNetworks(runtime.engine, agentId, runtime.addresses.book, () => false);
      const networks = (): string => podman('network', 'ls', '--quiet');
      onTestFinished(
        () => void podman('network', 'rm', '--force', names.nameOf({ app: 'booted', part: '' })),
      );
      // The removal of the last network shows that the earlier searches have ended.
      for (const app of ['booted', 'stopped', 'last']) {
        const labels = [`--label=orion.agent=${agentId}`, `--label=orion.app=${app}`];
        podman('network', 'create', ...labels, names.nameOf({ app, part: '' }));
        const id = podman('create', ...labels, '--label=orion.volumes=removable', image).trim();
        const replica = assignment(app, shell('true', { app }));
        writeRun(rig.options.runFileOf(app), { format: 1, boot: 'earlier', container: id });
        if (app === 'booted') await runtime.find(replica, undefined);
        runtime.release(replica);
        await until('its container is gone', () => !podman('ps', '--all', '--no-trunc').includes(id));
        if (app !== 'booted')
          await until('its network is gone', () => !networks().includes(names.nameOf({ app, part: '' })));
      }
      expect(networks()).toContain(names.nameOf({ app: 'booted', part: '' }));
    });

    test('of a replica that is no more nothing is left, and containers of others stay', async () => {
      const rig = new RuntimeRig(make, shell(forever));
      const { assigned, options } = rig;
      const runtime = rig.runtime();
      const handle = handleOf((await rig.start(runtime)).started);
      const other = new RuntimeRig(make, shell(forever));
      const foreign = { ...other.options, agentId: 'another-agent' };
      const kept = handleOf((await other.start(make(foreign))).started);
      await rig.end(runtime, handle);
      runtime.remove(assigned);
      expect(readdirSync(join(rig.directory, 'replicas'))).toEqual([]);
      expect(readdirSync(join(rig.directory, 'logs'))).toEqual([`${assigned.assignmentId}.log`]);
      const labelled = (id: string): string =>
        engine?.podman('ps', '--all', '--quiet', '--filter', `label=orion.assignment=${id}`) ?? '';
      await until('its container is removed', () => labelled(assigned.assignmentId) === '');

      // The last agent was killed before it could do so.
      const again = await make(options)
        .start({ assigned, ports: {}, onExit: () => {} })
        .then(handleOf);
      rmSync(options.runFileOf(assigned.assignmentId));
      expect(await make(options).isInstalled()).toBe(true);
      await until('the next agent removed it', () => !isPidAlive(again.pid));
      expect(isPidAlive(kept.pid)).toBe(true);
    });
  },
);
