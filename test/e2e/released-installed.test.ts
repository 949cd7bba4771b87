// The installed machines that each release has left, with every kind of data, work in this build (released/make-installed.ts).

import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { supportedLevel } from '../../src/model/level.ts';
import { restoreBackup } from '../../src/server/offline/restore.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { journey } from '../journey.ts';
import { currentBuild, isRelease, previousRelease } from '../released/build.ts';
import { type Contents, contentsOf } from '../released/contents.ts';
import { home, takeHome, unpack } from '../released/home.ts';
import { eventually } from '../released/installed.ts';
import { probeSamples, usesOf } from '../released/samples/list.ts';
import { Site } from '../released/site.ts';
import { stateIn } from '../released/state-in.ts';
import { killProxy } from './leftovers.ts';
import { canRunAs, daemon } from './other-users.ts';
import { freePorts } from './ports.ts';
import { projectRoot } from './program.ts';

const releases = readdirSync(join(projectRoot, 'test/released/installed'))
  .map((name) => name.replace('.tar.br', ''))
  .filter(isRelease);
const lacksPrograms = ['git', 'restic'].some((name) => findProgram(name) === undefined);

/** A silence lasts for at most a year. */
const hasEnded = ([name, object]: [string, unknown]): boolean =>
  name.startsWith('silences/') && Date.parse((object as { spec: { until: string } }).spec.until) < Date.now();

describe.each(releases)('the machines of %s', (release) => {
  let leave: () => Promise<void>;
  let site: Site;
  let expected: { readonly contents: Contents; readonly last: object };

  async function open(): Promise<void> {
    leave = await takeHome();
    unpack(`installed/${release}`);
    site = new Site(home.directory, release);
    expected = JSON.parse(site.read('expected.json')) as typeof expected;
  }

  async function close(): Promise<void> {
    await Promise.all(site.machines.map((machine) => machine.stopUnit('agent', 'SIGUSR2')));
    await site.stop();
    // A proxy can outlast the shutdown of its agents. It would keep the published ports from the machines of the next release.
    killProxy(join(site.first.directory, 'agent'));
    await leave();
  }

  /** Resolves once the cluster is at the level of this build, and has all that the release stored. */
  async function expectContents(except = /^$/): Promise<void> {
    await eventually('the level is that of this build', async () => {
      return (await site.client.cluster()).level?.active === supportedLevel;
    });
    const lasting = Object.entries(expected.contents).filter(
      (entry) => !hasEnded(entry) && !except.test(entry[0]),
    );
    expect(await contentsOf(site)).toMatchObject(Object.fromEntries(lasting));
  }

  describe('without agents', () => {
    beforeEach(open);
    afterEach(close);

    // released/migrations.test.ts has the older ones.
    test.each(release === previousRelease ? ['pi-1/peer'] : [])(
      'the state of %s is read whole',
      async (path) => {
        expect(await stateIn(path)).toEqual(expected.last);
      },
    );

    test('the backup and the recovery key become a cluster with the same data', async () => {
      const { id, directory } = site.first;
      const dataDir = join(directory, 'peer');
      renameSync(dataDir, site.path('lost'));
      await restoreBackup({
        backupFile: site.path('home.backup'),
        keyFile: site.path('recovery.key'),
        configFile: join(directory, 'cluster.toml'),
        id,
        dataDir,
      });
      await site.first.startUnit('peer', currentBuild);
      await expectContents(/^(backups|releases)\//); // A backup has neither.
    });
  });

  journey(
    'with agents',
    (step) => {
      beforeAll(open);
      afterAll(close);

      step('the peers have all data', async () => {
        if (site.isOlder) await site.migrate();
        await site.startPeers(currentBuild);
        await expectContents();
      });

      step('the agents continue with their data', async () => {
        const [http, https, dns] = await freePorts(3);
        // As on an installed machine, the proxy then gets its keys from the agent, and sends it the access log.
        const proxyAs = canRunAs(daemon) ? ['--proxy-as', `${daemon}`] : [];
        await site.startAgents(
          currentBuild,
          ['--http-port', `${http}`, '--dns-port', `${dns}`, ...proxyAs],
          https,
        );
        await site.untilReplicas();
        await probeSamples(site);
      });

      for (const [title, use] of usesOf(new Site(home.directory, release))) step(title, () => use(site));
    },
    { skip: lacksPrograms },
  );
});
