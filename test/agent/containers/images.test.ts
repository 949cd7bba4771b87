// What an image declares, on a real Podman: volumes, stop signal, health check and user; and pins.

import { execFileSync } from 'node:child_process';
import { copyFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { agentLimits } from '../../../agent/limits.ts';
import { ContainerRuntime } from '../../../agent/runtimes/containers/container-runtime.ts';
import type { RuntimeOptions } from '../../../agent/runtimes/runtime.ts';
import { storeLocalImage } from '../../../src/cli/commands/images/local-image.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { Engine } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { NamedImage } from '../../../src/protocol/agent/replicas.ts';
import { agentFor, assigned, gateway, script, temporaryDirectory } from '../rig.ts';
import { handleOf, RuntimeRig } from '../runtime-suite.ts';
import { noContainers, TestEngine } from './engine.ts';
import { Registry } from './registry.ts';

const obstacle = noContainers();
const started = obstacle === undefined ? await TestEngine.start() : undefined;
afterAll(() => started?.remove());
process.env['CONTAINER_HOST'] = `unix://${started?.socket}`;

const engine = (): TestEngine => present(started, 'tests are skipped without an engine');
const make = (options: RuntimeOptions): ContainerRuntime =>
  new ContainerRuntime(options, () => [engine().socket]);

const database = 'localhost/database:1';
started?.build(database, 'VOLUME /data/', 'STOPSIGNAL SIGRTMIN+3');

const shell = (source: string, workload: Partial<Workload> = {}): Workload =>
  script('', {
    level: 3,
    runtime: 'container',
    image: database,
    path: '/',
    command: ['/bin/sh', '-c', source],
    ...workload,
  });
const forever = 'while :; do sleep 0.05; done';
const counting = 'echo -n x >> /data/starts; cat /data/starts; echo';

/** Runs the replica to its end under a new agent, after `changes` to its assignment. Returns its last line, or why it did not start. */
async function run(rig: RuntimeRig, changes: Partial<Assigned> = {}): Promise<string | undefined> {
  Object.assign(rig.assigned, changes);
  const runtime = make(rig.options);
  const failure = await runtime.obtain(rig.assigned, () => true);
  if (failure !== undefined) return failure;
  const start = await rig.start(runtime);
  if (start.started.kind === 'failed') return start.started.message;
  await start.exited;
  return rig.logs.trimEnd().split('\n').at(-1);
}

const volumes = (): readonly string[] =>
  engine().podman('volume', 'ls', '--quiet').split('\n').filter(Boolean);

describe.skipIf(obstacle !== undefined)(
  `with podman${obstacle === undefined ? '' : ` (${obstacle})`}`,
  () => {
    test('each replica keeps the data of a VOLUME, and does not start if that has vanished', async () => {
      const rig = new RuntimeRig(make, shell(counting));
      const first = { ...rig.assigned };
      const before = volumes();
      expect([await run(rig), await run(rig)]).toEqual(['x', 'xx']);
      const [name = '', ...further] = volumes().filter((one) => !before.includes(one));
      expect(further).toEqual([]);
      expect(make(rig.options).imageVolumesOf(first)).toEqual(['/data']);
      const knownData = { mounts: [], imageVolumes: ['/data'] };
      expect(await run(rig, { assignmentId: `${first.assignmentId}-other`, index: 1 })).toBe('x');
      expect(await run(rig, { assignmentId: `${first.assignmentId}-next`, index: 0, knownData })).toBe('xxx');

      engine().podman('volume', 'rm', '--force', name);
      const gone = `the volume ${name} with the data of /data does not exist any more`;
      expect(await run(rig, { assignmentId: `${first.assignmentId}-last` })).toContain(gone);
      expect(await run(rig, { ...first, knownData: undefined })).toContain(gone);
      engine().podman('volume', 'create', name);
      expect(await run(rig)).toBe('x');
    });

    test('a tmpfs at a VOLUME keeps nothing', async () => {
      const rig = new RuntimeRig(make, shell(counting, { container: { tmpfs: ['/data'] } }));
      expect([await run(rig), await run(rig)]).toEqual(['x', 'x']);
      expect(make(rig.options).imageVolumesOf(rig.assigned)).toEqual([]);
    });

    test('an agent removes an unused image that it pulled, and none of the user', async () => {
      const registry = await Registry.open(engine().files);
      onTestFinished(() => registry.close());
      const image = `${registry.address}/public/tool:1`;
      const rig = new RuntimeRig(make, shell('echo ran', { image, container: { pull: 'always' } }));
      const offered = (): Promise<readonly NamedImage[]> => make(rig.options).pulledImages.list();
      // Other tests leave images with this path from their own registries.
      const has = (): boolean => engine().podman('images').includes(`${registry.address}/public/tool`);

      const path = `/images/create?fromImage=${encodeURIComponent(image)}`;
      await text(await new Engine(() => engine().socket).open({ method: 'POST', path }));
      expect([await run(rig), await offered()]).toEqual(['ran', []]);
      engine().podman('rmi', '--force', image);

      expect(await run(rig)).toBe('ran');
      const ids = (await offered()).map(({ id }) => id);
      expect(await offered()).toEqual([{ id: expect.any(String), names: expect.arrayContaining([image]) }]);
      expect(await make(rig.options).pulledImages.remove(ids)).toEqual([]); // Its container still exists.
      engine().podman('rm', '--all', '--force');
      engine().podman('tag', image, 'localhost/mine:1');
      expect([await make(rig.options).pulledImages.remove(ids), has()]).toEqual([[], true]);
      engine().podman('untag', image, 'localhost/mine:1');
      expect([await make(rig.options).pulledImages.remove(ids), has()]).toEqual([ids, false]);
    });

    test('with `pull: always`, a new replica pulls, and one that restarts does so once an hour', async () => {
      const registry = await Registry.open(engine().files);
      onTestFinished(() => registry.close());
      const image = `${registry.address}/public/tool:1`;
      onTestFinished(() => void engine().podman('rmi', '--force', image));
      const rig = new RuntimeRig(make, shell('false', { image, container: { pull: 'always' } }));
      const runtime = make(rig.options);
      const pulls = async (assignmentId = rig.assigned.assignmentId): Promise<boolean> => {
        const before = registry.resolved;
        expect(await runtime.obtain({ ...rig.assigned, assignmentId }, () => true)).toBeUndefined();
        return registry.resolved > before;
      };
      expect([await pulls(), await pulls(), await pulls('next')]).toEqual([true, false, true]);
      const later = performance.now() + agentLimits.imageRepullMs;
      const clock = vi.spyOn(performance, 'now').mockReturnValue(later);
      onTestFinished(() => clock.mockRestore());
      expect([await pulls(), await pulls()]).toEqual([true, false]);
    });

    test('a short name is a local build, but neither the end of another name nor the beginning of an id', async () => {
      const other = 'registry.invalid/team/short:1';
      engine().build(other, 'ENV BUILD=other');
      const id = engine().podman('inspect', '--format={{.Id}}', other).trim();
      const runAs = (image: string): Promise<string | undefined> =>
        run(new RuntimeRig(make, shell('echo $BUILD', { image, container: { pull: 'never' } })));
      for (const image of ['short:1', 'team/short:1', id.slice(0, 12)])
        expect(await runAs(image)).toContain('does not have the image');
      await expect(
        storeLocalImage('short:1', () => expect.unreachable(), {
          CONTAINER_HOST: `unix://${engine().socket}`,
        }),
      ).rejects.toMatchObject({ code: 'NOT_FOUND' });
      engine().build('localhost/short:1', 'ENV BUILD=own');
      expect([await runAs('short:1'), await runAs(`sha256:${id}`)]).toEqual(['own', 'other']);
    });

    test('a second container does not start on the volume of one that runs', async () => {
      const rig = new RuntimeRig(make, shell(forever));
      const first = { ...rig.assigned };
      const runtime = make(rig.options);
      const handle = handleOf((await rig.start(runtime)).started);
      const second = { ...first, assignmentId: `${first.assignmentId}-next` };
      expect(await runtime.start({ assigned: second, ports: {}, onExit: () => {} })).toEqual({
        kind: 'failed',
        message: expect.stringContaining(`the replica ${first.assignmentId} still uses the volume`),
      });
      await rig.end(runtime, handle);
    });

    test('the anonymous volume of a released agent is adopted, and outlives later containers and hooks', async () => {
      const { level: _level, ...released } = shell(counting);
      const rig = new RuntimeRig(make, released);
      const { assignmentId } = rig.assigned;
      const labels = {
        agent: rig.options.agentId,
        assignment: assignmentId,
        service: 'web',
        replica: 'web-0',
      };
      const flags = Object.entries(labels).map(([name, value]) => `--label=orion.${name}=${value}`);
      engine().podman('run', '--network=none', ...flags, database, '/bin/sh', '-c', counting);
      const reported: string[] = [];
      const runtime = make({ ...rig.options, onReport: (id) => reported.push(id) });
      runtime.prepare(rig.assigned);
      expect(await runtime.isInstalled()).toBe(true);
      expect([reported, runtime.imageVolumesOf(rig.assigned)]).toEqual([[assignmentId], ['/data']]);
      engine().podman('rm', '--all', '--force');
      const argv = ['/bin/sh', '-c', counting];
      const hook = { assigned: rig.assigned, ports: {}, argv, variables: {}, logFile: '/dev/null' };
      expect(await runtime.runHook(hook, new AbortController().signal)).toMatchObject({ output: 'xx' });
      expect([await run(rig), await run(rig)]).toEqual(['xxx', 'xxxx']);
      expect(await run(rig, { assignmentId: `${assignmentId}-next` })).toBe('xxxxx');
    });

    test('an attempt of a job, and a path that a mount covers, keep no volume', async () => {
      const before = volumes();
      const mounts = [{ source: temporaryDirectory(), target: '/data', shared: true as const }];
      const covered = new RuntimeRig(make, shell(counting, { mounts }));
      expect(await run(covered)).toBe('x');
      expect(make(covered.options).imageVolumesOf(covered.assigned)).toEqual([]);
      const attempt = new RuntimeRig(make, shell(counting, { run: { name: 'a-1' } }));
      expect(await run(attempt, { service: 'job/a' })).toBe('x');
      make(attempt.options).remove(attempt.assigned);
      await expect.poll(volumes, { timeout: 180_000 }).toEqual(before);
    });

    test.each([
      { by: "the image's signal", workload: {}, expected: '37' },
      { by: 'SIGTERM in a revision from before level 3', workload: { level: undefined }, expected: '15' },
      {
        by: 'SIGTERM if the manifest names it',
        workload: { stop: { signal: 'SIGTERM', overridesImage: true, graceSeconds: 10 } } as const,
        expected: '15',
      },
    ])('a container is stopped by $by, also by the next agent', async ({ workload, expected }) => {
      const source = `for s in 15 37; do trap "echo $s; exit" $s; done; echo started; ${forever}`;
      const rig = new RuntimeRig(make, shell(source, workload));
      const start = await rig.start(make(rig.options));
      await rig.hasWritten('started');
      make(rig.options).signal(rig.assigned, handleOf(start.started), 'SIGTERM');
      await start.exited;
      expect(rig.logs).toBe(`started\n${expected}\n`);
    });

    test("an agent creates a mount for the image's user, and runs the image's health check", async () => {
      const image = 'localhost/checked:1';
      engine().build(image, 'USER app', 'HEALTHCHECK --interval=100ms --retries=2 CMD cat /data/healthy');
      const source = join(temporaryDirectory(), 'new/data');
      const leader = await gateway();
      const mounts = [{ source, target: '/data' }];
      const program = `until cat /data/go; do sleep 0.05; done; touch /data/healthy; ${forever}`;
      leader.desire(assigned('checked', shell(program, { image, mounts })));
      await agentFor(leader);
      await leader.status('checked', { state: 'running', ready: false });
      expect(statSync(source)).toMatchObject({ uid: 1_000, gid: 1_000 });
      writeFileSync(join(source, 'go'), '');
      const { image: reported } = await leader.status('checked', { ready: true });
      expect(reported).toEqual({ id: expect.stringMatching(/^sha256:/), digests: [], hasCheck: true });
      rmSync(join(source, 'healthy'));
      const { message } = await leader.status('checked', { reason: 'UNHEALTHY' });
      expect(message).toContain("the image's HEALTHCHECK exited with code 1 twice");
    });

    test('a replica keeps to a local image whose tag has moved, unless it is not pinned', async () => {
      const image = 'localhost/moving:latest';
      engine().build(image, 'ENV BUILD=good');
      const rig = new RuntimeRig(make, shell('echo $BUILD', { image }));
      const { assignmentId, workload } = rig.assigned;
      expect(await run(rig)).toBe('good');
      const pin = present(make(rig.options).imageOf(rig.assigned), 'it has started');
      engine().build(image, 'ENV BUILD=broken');
      expect(await run(rig)).toBe('good');
      expect(await run(rig, { workload: { ...workload, level: undefined } })).toBe('broken');
      expect(await run(rig, { assignmentId: `${assignmentId}-undo`, workload, pin })).toBe('good');
      engine().podman('rmi', '--force', pin.id);
      expect(await run(rig)).toMatch(/does not have sha256:\w{12}, .*orion restart web --pull/);
      // As on another node, which has its own build.
      expect(await run(rig, { assignmentId: `${assignmentId}-moved` })).toBe('broken');
    });

    test('a tag overrides the pin if a user has moved it, but not if it was there or an agent has pulled it', async () => {
      const registry = await Registry.open(engine().files);
      onTestFinished(() => registry.close());
      const image = `${registry.address}/public/tool:1`;
      engine().build(image, 'ENV BUILD=pinned');
      const rig = new RuntimeRig(make, shell('echo ${BUILD:-pulled}', { image }));
      const { assignmentId, workload } = rig.assigned;
      const runAs = (name: string, changes: Partial<Assigned> = {}): Promise<string | undefined> =>
        run(rig, { assignmentId: `${assignmentId}-${name}`, ...changes });
      const tagged = (): string | undefined => make(rig.options).taggedIdOf(rig.assigned);
      expect(await runAs('first')).toBe('pinned');
      const pin = present(make(rig.options).imageOf(rig.assigned), 'it has started');
      expect(tagged()).toBe(pin.id);

      engine().build(image, 'ENV BUILD=other');
      expect(await runAs('arrived', { pin })).toBe('pinned');
      const other = tagged();
      expect(await runAs('edited', { knownTag: other })).toBe('pinned');
      const runtime = make(rig.options);
      const held = { ...rig.assigned, assignmentId: `${assignmentId}-held`, knownTag: pin.id };
      await runtime.obtain(held, () => true);
      expect([runtime.imageOf(held), runtime.movedTagOf(held)?.id]).toEqual([undefined, other]);
      expect(await runAs('moved', { knownTag: pin.id })).toBe('other');

      const pulling = { ...workload, container: { pull: 'always' } } as const;
      expect(await runAs('neighbour', { workload: pulling, pin: undefined, knownTag: undefined })).toBe(
        'pulled',
      );
      const pulled = present(tagged(), 'it has started');
      onTestFinished(() => void engine().podman('rmi', '--force', pulled));
      expect(await runAs('beside', { workload, pin, knownTag: other })).toBe('pinned');

      engine().podman('tag', pin.id, image);
      await runAs('back', { knownTag: pulled });
      engine().podman('tag', pulled, image);
      expect(await runAs('forth', { knownTag: pin.id })).toBe('pulled');
    });

    test('a replica reports the image of its hook, and starts with that one', async () => {
      const image = 'localhost/hooked:latest';
      engine().build(image, 'ENV BUILD=first');
      const rig = new RuntimeRig(make, shell('echo $BUILD', { image }));
      const hook = {
        assigned: rig.assigned,
        ports: {},
        argv: ['/bin/sh', '-c', ':'],
        variables: {},
        logFile: '/dev/null',
      };
      await make(rig.options).runHook(hook, new AbortController().signal);
      expect(make(rig.options).imageOf(rig.assigned)).toBeDefined();
      engine().build(image, 'ENV BUILD=second');
      expect(await run(rig)).toBe('first');
    });

    test('a pinned image that was pruned is pulled by its digest, and only a local build replaces another', async () => {
      const registry = await Registry.open(engine().files);
      onTestFinished(() => registry.close());
      const image = `${registry.address}/public/tool:1`;
      const rig = new RuntimeRig(make, shell('echo ${BUILD:-pulled}', { image }));
      const { assignmentId } = rig.assigned;
      expect(await run(rig)).toBe('pulled');
      const pin = present(make(rig.options).imageOf(rig.assigned), 'it has started');
      const unserved = {
        id: `sha256:${'1'.repeat(64)}`,
        digests: [`${registry.address}/public/tool@sha256:${'2'.repeat(64)}`],
      };
      const deleted = await run(rig, { assignmentId: `${assignmentId}-deleted`, pin: unserved });
      expect(deleted).toContain('this node does not have');
      engine().build(image, 'ENV BUILD=own');
      expect(await run(rig, { assignmentId: `${assignmentId}-built` })).toBe('own');
      engine().podman('rmi', '--force', pin.id);
      expect(await run(rig, { assignmentId: `${assignmentId}-moved`, pin })).toBe('pulled');
      engine().podman('rmi', '--force', pin.id);
      registry.close();
      expect(await run(rig, { assignmentId: `${assignmentId}-again` })).toContain('this node does not have');
    });

    test('an image of another repository does not pass for a pinned or pushed one by its id', async () => {
      const directory = temporaryDirectory();
      const [real = '', other = ''] = ['real', 'other'].map((name) => {
        const tar = join(directory, `${name}.tar`);
        copyFileSync(engine().files, tar);
        writeFileSync(join(directory, 'origin'), `${name}\n`);
        execFileSync('tar', ['-C', directory, '-rf', tar, 'origin']);
        return tar;
      });
      const [own, foreign] = [await Registry.open(real), await Registry.open(real, { served: other })];
      onTestFinished(() => [own, foreign].forEach((registry) => registry.close()));
      const rigOf = ({ address }: Registry): RuntimeRig =>
        new RuntimeRig(make, shell('cat /origin', { image: `${address}/public/tool:1` }));
      const first = rigOf(own);
      expect(await run(first)).toBe('real');
      const pin = present(make(first.options).imageOf(first.assigned), 'it has started');
      engine().podman('rmi', '--force', pin.id);
      const planted = await run(rigOf(foreign));
      if (planted !== 'other') return; // This Podman compares the layers.

      const config = { digest: pin.id, bytes: 1 };
      const storedImage = { arch: process.arch, config, layers: [] };
      const expectRefusals = async (): Promise<void> => {
        expect(await run(rigOf(own), { pin: { ...pin, hasRunHere: true } })).toContain('does not have');
        const pushed = rigOf(own);
        Object.assign(pushed.assigned, { storedImage });
        const { started: outcome } = await pushed.start(make(pushed.options));
        expect(outcome).toMatchObject({ kind: 'failed', message: expect.stringContaining('does not have') });
      };
      await expectRefusals();
      engine().podman('untag', pin.id);
      await expectRefusals();
      engine().podman('rmi', '--force', pin.id);
      expect(await run(rigOf(own), { pin })).toBe('real');
      engine().podman('rmi', '--force', pin.id);
    });

    test("an error of the engine is quoted, and not blamed on the image's program", async () => {
      const missing = await run(new RuntimeRig(make, shell('', { command: ['/nothing'] })));
      expect(missing).toMatch(
        /^the program \/nothing was not found in the image .*stat \/nothing: no such file/,
      );
      const other = await run(new RuntimeRig(make, shell('true', { path: '/etc/passwd/below' })));
      expect(other).toMatch(/^the container engine cannot start it: .*\/etc\/passwd/);
    });
  },
);
