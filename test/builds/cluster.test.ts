// Dockerfile builds through the CLI, on two nodes with an engine each.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Assignment, Event, Image } from '../../src/model/objects.ts';
import { AppLab, canRunApps, image, type LabNode } from '../apps/app-lab.ts';
import type { Outcome } from '../cli/terminal.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { journey } from '../journey.ts';

journey(
  'builds in a cluster',
  (step) => {
    let lab: AppLab;

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2 });
    });
    afterAll(() => lab?.close());

    const built = { source: '.', dockerfile: 'Dockerfile', command: 'sleep 3600', stop: { graceSeconds: 0 } };
    const write = (name: string, text: string): void => fs.writeFileSync(join(lab.directory, name), text);

    /** `lastStep` follows a layer of 3 MB that differs in each build without a cache. */
    function deploy(lastStep: string, fields: object = {}, ...flags: string[]): Promise<Outcome> {
      const services = [
        { name: 'web', ...built, rollout: { healthySeconds: 0, deadlineSeconds: 600 }, ...fields },
      ];
      const jobs = [{ name: 'report', ...built, command: 'grep two /page' }];
      write('Dockerfile', `FROM ${image}\nRUN head -c 3000000 /dev/urandom > /large\nRUN ${lastStep}\n`);
      write('.dockerignore', '*.md\n*.yaml\nDockerfile\n');
      write(
        'orion.yaml',
        JSON.stringify({
          apiVersion: 'orion/v1',
          kind: 'Config',
          metadata: { name: 'shop' },
          spec: { services, jobs },
        }),
      );
      return lab.orion('apply', '-f', 'orion.yaml', ...flags);
    }

    async function succeeds(command: Promise<Outcome>): Promise<string> {
      const { exitCode, stdout, stderr } = await command;
      if (exitCode !== 0) throw new Error(stdout + stderr);
      return stdout;
    }

    const page = async (): Promise<string> => {
      await lab.replicaOf('web');
      return (await succeeds(lab.exec('web', 'cat /page'))).trim();
    };
    const logs = async (): Promise<string> => (await lab.orion('logs', 'web')).stdout;
    const builds = async (): Promise<number> =>
      (await lab.cluster.list<Event>('events'))
        .filter(({ spec }) => spec.reason === 'ImageBuilt')
        .reduce((sum, { status }) => sum + status.count, 0);
    const builder = async (): Promise<LabNode> => {
      const [first] = await lab.cluster.list<Image>('images');
      return present(
        lab.nodes.find(({ box }) => box.name === first?.spec.variants[0]?.builtOn),
        'a node built it',
      );
    };

    /** All bytes that the peer's machine has sent to nodes, and received from them. */
    async function traffic(): Promise<number> {
      const { stdout } = await lab.stranger.run('cat', ['/proc/net/dev']);
      const links = stdout
        .trim()
        .split('\n')
        .slice(2)
        .map((line) => line.trim().split(/\s+/));
      return links
        .filter(([name]) => name !== 'lo:')
        .reduce((sum, fields) => sum + Number(fields[1]) + Number(fields[9]), 0);
    }

    step('one build serves both nodes, and a change of the last layer transfers less than 1 MB', async () => {
      await succeeds(deploy('echo one | tee /page', { everyNode: true }, '--wait'));
      expect(await logs()).toMatch(/ on pi-\d\n.*\bone\n.*\bbuilt\b/s);
      const before = await traffic();
      await succeeds(deploy('echo two > /page', { everyNode: true }, '--wait'));
      expect(before).toBeGreaterThan(6_000_000);
      expect((await traffic()) - before).toBeLessThan(1_000_000);
      expect(await builds()).toBe(2);
    });

    step('an undo, an export, ignored files, variables, hooks and a job need no build', async () => {
      await succeeds(lab.orion('rollout', 'undo', 'web'));
      await succeeds(lab.orion('rollout', 'status', 'web'));
      write('notes.md', 'ignored');
      await succeeds(
        deploy(
          'echo two > /page',
          { env: { A: 'b' }, hooks: { beforeStart: [{ command: 'grep two /page' }] } },
          '--wait',
        ),
      );
      await succeeds(lab.orion('run', 'report', '--follow'));
      write('export.yaml', await succeeds(lab.orion('export', 'web')));
      expect(await succeeds(lab.orion('apply', '-f', 'export.yaml'))).toContain('service/web unchanged');
      expect([await page(), await builds()]).toEqual(['two', 2]);
    });

    step('a failed build fails the rollout, and a stop-first service keeps running', async () => {
      const { status } = await lab.replicaOf('web');
      const { exitCode, stdout, stderr } = await deploy(
        'echo $((6 * 7)) && false',
        { rollout: { strategy: 'recreate' } },
        '--wait',
      );
      expect(exitCode).not.toBe(0);
      expect(stdout + stderr).toMatch(/BUILD_FAILED.*\b42\b/s);
      expect((await lab.cluster.running('web')).map((one) => one.status.pid)).toEqual([status.pid]);
    });

    step('a silent build counts as progress, and moves when its node dies', async () => {
      const { agent, box } = await builder();
      await succeeds(deploy('echo started && sleep 3600'));
      await lab.cluster.until('the build runs', async () => (await logs()).includes('started\n'), 300_000);
      await lab.cluster.until('the deadline is deferred', async () =>
        (await lab.cluster.list<Assignment>('assignments')).some(
          ({ status }) => status.preparation === 'progressing',
        ),
      );
      await agent.kill();
      const other = present(
        lab.nodes.find((node) => node.box !== box),
        'there are two nodes',
      );
      await lab.cluster.until(
        'the other node builds',
        () => fs.existsSync(join(other.agent.dataDir, 'builds/source.tar')),
        300_000,
      );
    });

    step('the service starts elsewhere without a build after its builder was wiped', async () => {
      const { agent, engine, box } = await builder();
      const removeContainers = (one: LabNode['engine']): void => {
        for (const id of one.cli('ps', '--all', '--quiet').match(/\w+/g) ?? []) one.cli('rm', '--force', id);
      };
      await succeeds(lab.orion('stop', 'web'));
      await succeeds(deploy('echo two > /page'));
      await removeTestDirectory(agent.dataDir);
      removeContainers(engine);
      for (const node of lab.nodes) {
        await lab.cluster.until(
          'the engine has no image',
          () => {
            node.engine.cli('image', 'prune', '--all', '--force');
            return node.engine.cli('images', '--all', '--quiet') === '';
          },
          300_000,
        );
      }
      await succeeds(lab.orion('start', 'web'));
      expect([await page(), await builds()]).toEqual(['two', 2]);
      expect((await lab.replicaOf('web')).spec.node).not.toBe(box.name);
    });

    step('built images go with their last user', async () => {
      await lab.apply('shop', { services: [] });
      await lab.cluster.until(
        'no image is left',
        async () => (await lab.cluster.list('images')).length === 0,
      );
    });
  },
  { skip: !canRunApps },
);
