// Volumes after a restore of the cluster ("All disks are lost" in docs/operations/runbook/recovery.md), when one machine is gone for good.

import { execFile } from 'node:child_process';
import { createWriteStream, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { makeAgent } from '../e2e/agent.ts';
import { mainFile } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { madeDirectory } from '../made-directory.ts';
import { systemRestic } from './backup-tools.ts';
import { notesService, VolumeRig } from './rig.ts';

const [lost, survivor] = ['node-1', 'node-2'];
const names = ['moved', 'copied', 'saved'];

journey(
  'after a restore of the cluster',
  (step) => {
    let rig: VolumeRig;

    /** The backup of the cluster has all volumes on the machine that is then lost, together with the peer. It has an earlier version, too. */
    beforeAll(async () => {
      rig = await VolumeRig.start();
      const { directory } = rig.cluster;
      await rig.client.putSecret('restic-key', 'the-password-of-restic');
      const sections = {
        backupTargets: [
          { name: 'nas', repository: madeDirectory(join(directory, 'nas')), password: 'restic-key' },
        ],
        volumes: [{ name: 'saved', copies: 0, backup: { to: 'nas', schedule: '0 0 29 2 *' } }],
      };
      /** Each start appends its format to the notes' directory. */
      const deploy = async (format: string): Promise<void> => {
        const services = names.map((name) => {
          const { env, ...service } = notesService(name);
          const mark = `fs.appendFileSync(file + '.formats', process.env.FORMAT);`;
          return Object.assign(service, {
            script: `${service.script}${mark}`,
            env: { ...env, FORMAT: format },
          });
        });
        await rig.apply('notes', services, sections);
        for (const name of names)
          await rig.cluster.until(`${name} has the format ${format}`, async () =>
            (await formatsOf(name)).endsWith(format),
          );
      };
      await deploy('1');
      for (const name of names) await rig.addNote(name, 'before');
      await Promise.all(names.map((name) => rig.client.volume(name).move(lost)));
      const file = join(directory, 'home.backup');
      await pipeline(rig.client.backup(), createWriteStream(file));

      await rig.client.volume('moved').move(survivor);
      await deploy('2');
      for (const name of names) await rig.addNote(name, 'after');
      await rig.untilCopied('copied');
      await Promise.all([rig.client.volume('copied').copy(), rig.client.volume('saved').backup()]);
      await Promise.all([rig.pullPlug(lost), rig.pullPlug(survivor)]);
      await acceptCluster(await restoreCluster(file));
    });

    afterAll(() => rig.stop());

    /** The formats that have run on the live data, each once in a row. */
    async function formatsOf(name: string): Promise<string> {
      const data = rig.dataOf(name, (await rig.volume(name)).status.node);
      return readFileSync(join(data, 'notes.formats'), 'utf8').replaceAll(/(.)\1+/g, '$1');
    }

    /** Returns the id of the new cluster. */
    async function restoreCluster(file: string): Promise<string> {
      const peer = present(rig.cluster.peers[0], 'there is a peer');
      await peer.kill();
      rmSync(peer.dataDir, { recursive: true });
      const keyFile = join(rig.cluster.directory, 'recovery-key');
      writeFileSync(keyFile, rig.recoveryKey);
      const place = ['--config', rig.cluster.configFile, '--id', peer.id, '--data-dir', peer.dataDir];
      const args = [mainFile, 'restore', file, '--key', keyFile, ...place];
      const { stdout } = await promisify(execFile)(process.execPath, args, {
        env: { HOME: rig.cluster.directory },
      });
      rig.cluster.security = new CredentialFile(peer.dataDir).current;
      peer.start();
      return present(/--accept-cluster (\w+)/.exec(stdout)?.[1], 'the restore prints the id');
    }

    async function acceptCluster(id: string): Promise<void> {
      const { directory, agents } = rig.cluster;
      const more = ['--accept-cluster', id];
      const agent = makeAgent({ directory, id: survivor, peers: rig.cluster.peerUrls(), more });
      agents[agents.indexOf(rig.agent(survivor))] = agent;
      agent.start();
      await rig.untilDown(lost);
    }

    step(
      'a volume continues from its directory, also on a node that the backup does not know of',
      async () => {
        await rig.untilVolume('moved', 'is found', ({ node }) => node === survivor);
        expect(await rig.notes('moved')).toEqual(['before', 'after']);
        expect(await formatsOf('moved')).toBe('12');
      },
    );

    step('only a volume without a directory or a copy counts as lost', async () => {
      await rig.untilVolume('saved', 'is lost', (status) => status.lost === true);
      for (const name of ['moved', 'copied']) expect((await rig.volume(name)).status.lost).toBeUndefined();
    });

    step('a volume without a copy waits, and comes back from its backup', async () => {
      await rig.untilVolume('saved', 'says what to do', ({ warnings }) =>
        String(warnings).includes('`orion volume restore saved`'),
      );
      expect(await rig.cli('volume', 'restore', 'saved', '--with-version')).toMatchObject({ exitCode: 0 });
      expect(await rig.notes('saved')).toEqual(['before', 'after']);
      expect(await formatsOf('saved')).toBe('12');
    });

    step('a volume comes back from its surviving copy once its node is given up', async () => {
      expect((await rig.volume('copied')).status.node).toBe(lost);
      expect(await rig.cli('node', 'remove', lost, '--force')).toMatchObject({ exitCode: 0 });
      await rig.untilVolume('copied', 'is recovered', ({ node }) => node === survivor);
      expect(await rig.notes('copied')).toEqual(['before', 'after']);
      expect(await formatsOf('copied')).toBe('12');
    });
  },
  { skip: systemRestic === undefined },
);
