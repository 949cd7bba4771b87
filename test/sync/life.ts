// The suite `sync`: what users do with a synchronous volume. After each step, main.ts checks that no acknowledged row is lost.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { run } from '../machines/machine.ts';
import type { Fleet, Step } from './fleet.ts';
import { agentDirectory, programs } from './guest.ts';

const dataOf = (name: string): string => `${agentDirectory}/volumes/${name}/data`;
const grown = { sync: true, size: '96Mi' };

export function life(fleet: Fleet): Record<string, Step[1]> {
  const onOwner = async (script: string): Promise<string> =>
    (await fleet.roles()).owner.run(`cd ${dataOf('notes')}; ${script}`);
  const untilShown = (command: string, pattern: RegExp): Promise<unknown> =>
    fleet.until(
      `orion ${command} shows ${pattern}`,
      async () => assert.match(await fleet.orion(command), pattern) === undefined,
    );
  const linkOf = async (): Promise<unknown> => (await fleet.volume('notes')).status.device?.link;
  const settle = async (): Promise<void> => {
    await fleet.untilWrites();
    await fleet.untilCurrent();
  };
  /** For a step in which the user gives up the rows since then. */
  const forgetRowsSince = (sinceMs: number): void => {
    for (const client of fleet.clients)
      client.acknowledged = client.acknowledged.filter(({ atMs }) => atMs < sinceMs);
  };
  /** Whether programs that repeat `perl` on the file F cannot be killed once `fault` has ended the link (K3 of drbd.ts). */
  const hangsAfter = async (perl: string, fault: () => Promise<unknown>): Promise<boolean> => {
    await fleet.untilCurrent();
    const link = await linkOf();
    await onOwner(`perl -MIO::Handle -e 'fork; fork; fork; open F, ">flushed"; for (;;) { ${perl} }' > /dev/null 2>&1 &
      until [ -e flushed ]; do sleep 0.2; done; rm flushed`);
    await fault();
    await fleet.until('the link has ended', async () => (await linkOf()) !== link);
    const survivors = await onOwner(
      'pkill -9 -x perl; for _ in $(seq 20); do pgrep -x perl > /dev/null || exit 0; sleep 1; done; pgrep -x perl',
    );
    return survivors !== '';
  };
  return {
    async 'the app is shown to lose nothing'() {
      await untilShown('get apps', /loses nothing/);
      await untilShown(`plan --lose ${(await fleet.roles()).owner.name}`, /loses nothing/);
    },

    async 'a developer creates one on a named disk and moves it, and its deletion leaves no image'() {
      for (const guest of fleet.guests) {
        await guest.run('mkdir /var/lib/ssd; sync /var/lib');
        await fleet.orion(`node disk add ${guest.name} ssd /var/lib/ssd`);
      }
      const mounts = [{ volume: 'spare', target: '/data', subPath: 'a/b' }];
      const spec = {
        volumes: [{ name: 'spare', sync: true, size: '64Mi', disk: 'ssd' }],
        services: [
          {
            name: 'spare',
            image: 'localhost/postgres',
            container: { pull: 'never', network: 'none' },
            command: ['/bin/busybox', 'sleep', '9999'],
            mounts,
          },
        ],
      };
      const manifest = JSON.stringify({
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'spare' },
        spec,
      });
      const [reader, developer] = [await fleet.clientWith('readonly'), await fleet.clientWith('developer')];
      await assert.rejects(reader.apply(manifest, { format: 'json' }), { code: 'FORBIDDEN' });
      await developer.apply(manifest, { format: 'json' });
      const { metadata, status } = await fleet.until('it has a mirror', async () => {
        const volume = await reader.get('volumes', 'spare');
        return volume.status.mirror?.state === 'current' && volume;
      });
      const root = '/var/lib/ssd/orion-volumes';
      for (const node of [status.node, status.mirror?.node])
        await fleet.guest(node).run(`[ -s ${root}/.devices/${metadata.uid}/image ]`);
      const untilMountedOn = (node: string | undefined): Promise<unknown> =>
        fleet.until(`its subPath is on the device of ${node}`, () =>
          fleet.guest(node).run(`findmnt -no SOURCE -T ${root}/spare/data/a/b | grep drbd`),
        );
      await untilMountedOn(status.node);
      await developer.volume('spare').move(status.mirror?.node ?? '');
      await untilMountedOn(status.mirror?.node);
      await fleet.orion('delete service spare');
      await fleet.until('it is deleted', () => fleet.orion('delete volume spare --yes'));
      for (const guest of fleet.guests)
        await fleet.until('its files are gone', () =>
          guest.run(`cd ${root}; [ ! -e spare ] && [ ! -e .devices/${metadata.uid} ]`),
        );
    },

    async 'DRBD talks only to the tunnel, which speaks TLS, and other users cannot reach its address'() {
      const { owner, mirror } = await fleet.roles();
      assert.deepEqual(
        new Set((await owner.run('drbdsetup show all')).match(/ipv4 \d+\.\d+/g)),
        new Set(['ipv4 127.90']),
      );
      const traffic = await run('tcpdump', [
        '-i',
        mirror.name,
        '-c',
        '300',
        '-A',
        '-n',
        'dst port 9260 and greater 500',
      ]);
      assert.doesNotMatch(traffic, /x{50}/);
      const connect = 'busybox nc -w 5 127.90.0.1 2000 < /dev/null';
      await owner.run(connect);
      await assert.rejects(owner.run(`setpriv --reuid=65534 ${connect}`), /refused/);
    },

    async 'writes go on without a quorum and without agents'() {
      const { owner, mirror } = await fleet.roles();
      await Promise.all(fleet.guests.map(({ peer }) => peer.kill()));
      await Promise.all([owner.stopAgent('TERM'), mirror.stopAgent('KILL')]);
      const sinceMs = performance.now();
      while (performance.now() - sinceMs < 15_000) assert.equal(await fleet.untilWrites(), owner);
      await fleet.heal();
      // A new leader shows the nodes as ready before their agents have started. Only their reports give these fields.
      await fleet.until('owner and mirror report', async () => {
        const { usedPercent, losesNothing } = (await fleet.volume()).status;
        return usedPercent !== undefined && losesNothing;
      });
      await fleet.untilReady();
      await settle();
    },

    async 'a move swaps the roles, and takes unsynced files along'() {
      const { owner, mirror } = await fleet.roles();
      await onOwner('echo first > note');
      await fleet.orion(`volume move app/shop ${mirror.name}`);
      await settle();
      assert.equal((await fleet.roles()).mirror, owner);
      assert.equal(await mirror.run(`cat ${dataOf('notes')}/note`), 'first');
      await fleet.compareImages();
    },

    async 'a nearly full volume raises an alert, and grows'() {
      await onOwner('fallocate -l $(($(stat -fc %a .) * 4 - 5000))K large');
      await untilShown('get alerts', /notes.*full|full.*notes/);
      await fleet.deploy(grown);
      await fleet.until(
        'it has grown',
        async () => ((await fleet.volume('notes')).status.usedPercent ?? 100) < 75,
      );
      await onOwner('rm large');
      await settle();
      await fleet.compareImages();
    },

    async 'it becomes a plain directory, and synchronous again'() {
      const untilOn = (device: RegExp): Promise<unknown> =>
        fleet.until(`its files are on ${device}`, async () =>
          device.test(await onOwner('findmnt -no SOURCE -T note')),
        );
      await fleet.deploy({});
      await untilOn(/ubda/);
      await fleet.assertNothingLost();
      await fleet.deploy(grown);
      await untilOn(/drbd/);
      await settle();
    },

    async 'it is exported, backed up and restored, and keeps what the restore replaces'() {
      const address = '10.78.0.1:8000';
      const server = spawn(
        join(programs, 'rclone/bin/rclone'),
        ['serve', 'restic', '--config', '', '--addr', address, join(fleet.cluster.directory, 'nas')],
        { stdio: 'ignore' },
      );
      await fleet.until('rclone listens', () => fetch(`http://${address}/`));
      await fleet.client.putSecret('restic-key', 'a long password');
      const backupTargets = [{ name: 'nas', repository: `rest:http://${address}`, password: 'restic-key' }];
      await fleet.deploy({ ...grown, backup: { to: 'nas', schedule: '0 0 29 2 *' } }, { backupTargets });
      const sinceMs = performance.now();
      await fleet.orion('volume backup notes');
      assert.equal(await fleet.shell('orion volume export notes | tar -xO ./note'), 'first');
      await onOwner('echo second > note');
      const entries = async () => (await fleet.client.volume('notes').history()).entries;
      await fleet.orion(
        `volume restore notes --yes --at ${(await entries()).find(({ kind }) => kind === 'backup')?.id}`,
      );
      await settle();
      forgetRowsSince(sinceMs);
      assert.equal(await onOwner('cat note'), 'first');
      assert.equal(await onOwner('cat ../../.kept/notes-replaced-*/data/note'), 'second');
      await fleet.deploy({ ...grown, backup: 'off' });
      server.kill();
    },

    async 'a rollout keeps the data from before it, and the mirror stays current'() {
      const link = await linkOf();
      await fleet.deploy(grown, {}, { VERSION: '2' });
      await fleet.orion('rollout status notes --timeout 6m');
      assert.equal(await linkOf(), link);
      const { entries } = await fleet.client.volume('notes').history();
      const kept = entries.find((one) => one.kind === 'kept' && one.reason === 'rollout');
      await fleet.orion(`volume restore notes --at ${kept?.id} --as before`);
      assert.equal(await fleet.shell('orion volume export before | tar -xO ./note'), 'first');
      await fleet.orion('delete volume before --yes');
    },

    async 'writes go on while both machines run out of memory'() {
      const { owner, mirror } = await fleet.roles();
      // The kernel grants a buffer that is just below the machine's memory, but cannot provide it.
      const hog = `echo 1000 > /proc/self/oom_score_adj; size=$(awk '/^MemTotal/ { print $2 - 4096 }' /proc/meminfo)
        dd if=/dev/zero of=/dev/null bs=\${size}k count=1 || [ $? = 137 ] && grep -q 'oom_kill [1-9]' /proc/vmstat`;
      const noise = onOwner('for _ in 1 2 3 4; do dd if=/dev/zero of=noise bs=1M count=24; done; rm noise');
      await Promise.all([noise, owner.run(hog), mirror.run(hog)]);
      await settle();
      await fleet.compareImages();
    },

    async 'a drain moves it to the mirror, and the third node becomes the mirror'() {
      const { owner, mirror, third } = await fleet.roles();
      await fleet.orion(`node drain ${owner.name}`);
      await fleet.until('the third node is the mirror', async () => (await fleet.roles()).mirror === third);
      await settle();
      assert.equal((await fleet.roles()).owner, mirror);
      await fleet.until(
        'the images are removed',
        async () => (await owner.run(`ls ${agentDirectory}/volumes/.devices`)) === '',
      );
      await fleet.orion(`node uncordon ${owner.name}`);
    },

    async "the owner's disk fails, and the mirror takes over"() {
      const { owner } = await fleet.roles();
      await owner.failWrites(100);
      await fleet.untilWrites((guest) => guest !== owner);
      await owner.failWrites(0);
      await settle();
      await fleet.compareImages();
    },

    async 'with a manual failover, an owner whose disk has failed does not continue after its reboot'() {
      await fleet.deploy({ ...grown, failover: 'manual' });
      const { owner, mirror } = await fleet.roles();
      await owner.failWrites(100);
      await fleet.until('the log has the error', async () => (await fleet.volume()).status.device?.isSpoiled);
      await fleet.pullPlugs(owner);
      await fleet.heal();
      await untilShown('describe volume db', /I\/O errors.*loses nothing/s);
      await fleet.orion('volume failover app/shop --yes');
      assert.equal(await fleet.untilWrites(), mirror);
      await fleet.deploy(grown);
      await settle();
    },

    async 'flushes end when a tunnel dies, and when its disk fails'() {
      const { owner, mirror } = await fleet.spread();
      const commitOnSlowDisk = 'syswrite F, "x"; $began = time; do { F->sync } while time == $began';
      assert.equal(await hangsAfter('F->sync', () => owner.killTunnel()), false);
      assert.equal(await hangsAfter(commitOnSlowDisk, () => mirror.killTunnel()), false);
      assert.equal(await hangsAfter(commitOnSlowDisk, () => mirror.failWrites(100)), false);
      await mirror.failWrites(0);
      await settle();
      await fleet.compareImages();
    },

    async 'with the weaker promise, flushes that the kernel has lost are reported, and a reboot ends that'() {
      const { owner, mirror } = await fleet.roles();
      await mirror.ignoreSyncAttribute();
      await mirror.killTunnel();
      await untilShown('describe volume notes', /may lack the last synced writes/);
      await fleet.until('the kernel loses a flush', () => hangsAfter('F->sync', () => owner.killTunnel()));
      await untilShown('describe volume notes', /lost a request.*reboot/);
      await owner.stopAgent('USR2');
      await fleet.pullPlugs(owner);
      await fleet.heal();
      await settle();
      await fleet.compareImages();
    },

    async 'all machines shut down, and start again'() {
      await Promise.all(
        fleet.guests.map((guest) =>
          guest
            .stopAgent('USR2')
            .then(() => guest.run('sync'))
            .then(() => fleet.pullPlugs(guest)),
        ),
      );
      await fleet.heal();
      await settle();
      await fleet.compareImages();
    },

    async 'a lost mirror raises an alert, and another node takes its place'() {
      const { mirror, third } = await fleet.roles();
      await fleet.cut(mirror, 'guests', 'peers');
      await untilShown('get alerts', /mirror/);
      await fleet.until('the third node is the mirror', async () => (await fleet.roles()).mirror === third);
      await fleet.heal();
      await settle();
    },

    async 'a stale mirror waits for the user, and the writes that it lacks are kept'() {
      const { owner, mirror } = await fleet.roles();
      const sinceMs = performance.now();
      await fleet.cut(mirror, 'peers');
      await fleet.cut(owner, 'guests');
      await fleet.untilWrites();
      await onOwner('echo alone > note; sync note');
      await fleet.pullPlugs(owner);
      await untilShown('describe volume db', new RegExp(`its node ${owner.name} is down`)); // Or the mirror would begin a resync.
      await fleet.uncut();
      await untilShown(
        'describe volume db',
        new RegExp(`does not fail over by itself.*mirror on ${mirror.name}.* old`),
      );
      forgetRowsSince(sinceMs);
      await fleet.orion('volume failover app/shop --yes');
      assert.equal(await fleet.untilWrites(), mirror);
      await fleet.heal();
      const kept = `cat ${agentDirectory}/volumes/.kept/notes-failover-*/*/note`;
      assert.equal(await fleet.until('its data is set aside', () => owner.run(kept)), 'alone');
      await settle();
    },
  };
}
