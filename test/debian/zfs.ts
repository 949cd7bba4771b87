// The journey of a volume on ZFS. Two nodes share one machine, so a power cut hits both, but each has a pool of its own.
//
// ZFS commits its transactions every 10 minutes instead of every 5 s. So after a power cut, it replays its log wherever it can.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import type { Prng } from '../../src/lib/prng.ts';
import type { Step } from '../sync/fleet.ts';
import type { Site } from './site.ts';

const nodes = ['node-1', 'node-2'] as const;
type NodeName = (typeof nodes)[number];

const volumesOf = (node: NodeName): string => `/${node}/agent/volumes`;
const liveOn = (node: NodeName): string => `${volumesOf(node)}/photos/data`;
const copyOn = (node: NodeName): string => `${volumesOf(node)}/.copies/*/data`;
const source = '/node-1/photos';

/** No size is a multiple of a sector. The files take less than a record of ZFS, and more. */
const createLibrary = `zfs create -o snapdir=visible node-1/photos; zfs create node-1/photos/library; cd ${source}
  head -c 1000000 /dev/urandom | split -b 50000 -d - library/photo-
  for size in 1 100001 200001 1000001 6000001; do head -c $size /dev/urandom > file-$size; done
  echo start > sparse; truncate -s 3000001 sparse; ln file-1 twin; ln -s file-1 link
  mkdir -p private/.zfs; echo mine > private/.zfs/file; setfattr -n user.rating -v 5 file-100001; chown -hR 7:8 link private
  find . -name .zfs -prune -o -exec touch -hd 2020-02-02 {} +; touch -d 2020-02-02 private/.zfs private/.zfs/file
  zfs snapshot -r node-1/photos@daily; ls .zfs/snapshot/daily`;

/** Overwrites the last records of files, and adds, cuts, renames and removes others. */
const edit = (
  round: number,
): string => `mkdir round-${round}; head -c 500000 /dev/urandom | split -b 50000 -d - round-${round}/
  overwrite() { dd if=/dev/urandom of=$1 bs=65536 seek=$2 count=1 conv=notrunc status=none; }
  overwrite file-100001 0; overwrite file-1000001 14; truncate -s -1001 file-200001
  set -- library/*; mv $1 round-${round}/moved; [ $# -lt 10 ] || rm $2; cp round-${round}/00 library/upload-${round}
  ln -sfn round-${round} link; chown -h ${round}:8 link; setfattr -n user.rating -v ${round} file-100001`;

/** All that a copy keeps. Times have microseconds. */
const list = String.raw`skip='( -path ./.zfs -o -path ./library/.zfs -o -name busy ) -prune -o'
  { find . $skip -type d -printf '%p %m %U:%G %.17T@\n' -o -printf '%p %y %m %U:%G %.17T@ %s %n %l\n'
    find . $skip -type f -exec md5sum {} +; getfattr -d file-100001; } | LC_ALL=C sort`;

/** In a trial, which has no devices, it fails without the library, and otherwise changes it. */
const idle = `cd $ORION_VOLUME_PHOTOS
  [ -e /dev/zfs ] || { echo trial >> file-100001 && mv library elsewhere; } || exit 1; exec sleep 99999`;

interface Options {
  readonly hasCloning: boolean;
  readonly cuts: number;
  readonly random: Prng;
}

export class ZfsJourney {
  readonly #site: Site;
  readonly #options: Options;
  #owner: NodeName = 'node-1';
  #holder: NodeName = 'node-2';
  /** The listing of the volume. */
  #expected = '';
  #rounds = 0;
  #copyMs = 0;

  constructor(site: Site, options: Options) {
    this.#site = site;
    this.#options = options;
  }

  steps(): readonly Step[] {
    const randomCut = (): Promise<void> =>
      this.#cutCopy(this.#options.random.fraction() * 1.2 * this.#copyMs);
    return [
      ['two nodes start', () => this.#start()],
      ['a dataset is imported with its child, and without its snapshots', () => this.#import()],
      ['the volume gets a copy', () => this.#copy()],
      ['a file that is being written is copied during a pause', () => this.#copyBusy()],
      ['a trial changes neither the volume nor its copy', () => this.#rehearse()],
      ['the volume moves', () => this.#move()],
      ...Array.from({ length: this.#options.cuts }, (): Step => [
        'after a power cut at a random moment, the copy has one generation',
        () =>
          randomCut()
            .then(() => this.#startNode(this.#owner))
            .then(() => this.#copy()),
      ]),
      ['a complete copy survives a power cut', () => this.#cutCopy(undefined)],
      ['the volume fails over to that copy', () => this.#failOver()],
      ['restored data survives a power cut', () => this.#restore()],
    ];
  }

  async #start(): Promise<void> {
    const feature = `feature@block_cloning=${this.#options.hasCloning ? 'enabled' : 'disabled'}`;
    // Without udev, ZFS cannot partition a disk itself.
    const create = (node: NodeName, disk: string): string =>
      `printf 'n\\np\\n1\\n2048\\n\\nw\\n' | busybox fdisk -u ${disk}; zpool create -o ${feature} ${node} ${disk}1`;
    await this.#boot(`${create('node-1', '/dev/vda')}; ${create('node-2', '/dev/vdb')}`);
    await Promise.all(nodes.map((node) => this.#startNode(node)));
  }

  async #import(): Promise<void> {
    await this.#site.machine.run(createLibrary);
    this.#expected = await this.#list(source);
    await this.#site.orion(`volume import photos --from node-1:${source}`);
    await this.#deploy(idle);
    await this.#assertFiles(liveOn('node-1'));
  }

  async #copy(): Promise<void> {
    await this.#site.untilRuns('photos');
    await this.#volume.copy();
    await this.#assertFiles(liveOn(this.#owner));
    assert.equal(await this.#listCopy(), this.#expected);
  }

  async #copyBusy(): Promise<void> {
    const { machine, client } = this.#site;
    const busy = `${liveOn(this.#owner)}/busy`;
    await machine.run(`head -c 6000001 /dev/zero | tr '\\0' . > ${busy}`);
    await this.#edit();
    // Each round writes its number to the end of the file, and then to its start.
    const writer = `open F, "+<", "busy" or die; while (1) { $n++; for (5e6, 0) { sysseek F, $_, 0; syswrite F, sprintf "%9d", $n } select undef, undef, undef, 0.2 }`;
    await this.#deploy(`cd $ORION_VOLUME_PHOTOS; exec perl -e '${writer}'`);
    await this.#copy();
    const { pause } = (await client.get('volumes', 'photos')).status;
    assert.equal(pause?.method, this.#options.hasCloning ? 'reflink' : 'pause');
    const rounds = await machine.run(
      `for at in 0 5000000; do dd if=$(echo ${copyOn(this.#holder)})/busy bs=1 skip=$at count=9 status=none; done`,
    );
    const [start = 0, end = 0] = rounds.split(/\s+/).map(Number);
    assert.ok(start > 0 && (end === start || end === start + 1), `the copy mixes the rounds ${rounds}`);
    await this.#deploy(idle);
    await this.#copy();
  }

  async #rehearse(): Promise<void> {
    await this.#site.orion('rehearse app/photos');
    await this.#copy();
  }

  async #move(): Promise<void> {
    await this.#edit();
    await this.#volume.move(this.#holder);
    [this.#owner, this.#holder] = [this.#holder, this.#owner];
    await this.#copy();
    await this.#edit();
    const startMs = performance.now();
    await this.#volume.copy();
    this.#copyMs = performance.now() - startMs;
    assert.equal(await this.#listCopy(), this.#expected);
  }

  /** Cuts the power `afterMs` into a copy, or at its end. Only the holder starts again, so nothing can repair its copy. */
  async #cutCopy(afterMs: number | undefined): Promise<void> {
    const before = this.#expected;
    await this.#edit();
    const cut = new AbortController();
    const copied = this.#volume.copy({ signal: cut.signal }).then(() => true);
    const isComplete = await Promise.race([
      copied,
      ...(afterMs === undefined ? [] : [sleep(afterMs, false)]),
    ]);
    await this.#site.machine.pullPlug();
    cut.abort();
    await this.#reboot();
    await this.#startNode(this.#holder);
    const found = await this.#listCopy();
    if (isComplete || found !== before) assert.equal(found, this.#expected);
  }

  async #failOver(): Promise<void> {
    await this.#site.until(
      'the holder has reported its copy',
      async () => (await this.#site.client.get('volumes', 'photos')).status.failover?.targets[0],
    );
    await this.#site.orion('volume failover photos --yes');
    [this.#owner, this.#holder] = [this.#holder, this.#owner];
    await this.#site.untilRuns('photos');
    await this.#assertFiles(liveOn(this.#owner));
    await this.#startNode(this.#holder);
    await this.#site.until('the former owner is a holder', () => this.#volume.copy());
    await this.#copy();
  }

  async #restore(): Promise<void> {
    const { client, machine } = this.#site;
    const kept = this.#expected;
    const known = new Set((await this.#volume.history()).entries.map(({ id }) => id));
    await this.#deploy('exec sleep 99999');
    const { id } = await this.#site.until('the data from before the rollout is kept', async () =>
      (await this.#volume.history()).entries.find(
        (one) => one.kind === 'kept' && one.reason === 'rollout' && !known.has(one.id),
      ),
    );
    await this.#edit();
    const replica = await this.#site.replicaOf('photos');
    await this.#volume.restore({ at: id, keepVersion: true });
    await this.#site.untilRuns('photos', replica);
    await machine.pullPlug();
    await this.#reboot();
    const { node } = (await client.get('volumes', 'photos')).status;
    this.#expected = kept;
    await this.#assertFiles(
      liveOn(
        present(
          nodes.find((one) => one === node),
          'the volume has a node',
        ),
      ),
    );
  }

  get #volume(): ReturnType<Site['client']['volume']> {
    return this.#site.client.volume('photos');
  }

  async #boot(pools: string): Promise<void> {
    await this.#site.machine.powerOn();
    await this.#site.machine.run(`modprobe zfs zfs_txg_timeout=600; ${pools}`);
  }

  #reboot(): Promise<void> {
    return this.#boot('zpool import -af -d /dev/vda1 -d /dev/vdb1');
  }

  #startNode(node: NodeName): Promise<void> {
    return this.#site.startAgent(node, `/${node}/agent`);
  }

  /** No copy is made unless a step asks for it. */
  async #deploy(script: string): Promise<void> {
    const former = await this.#site.replicaOf('photos');
    await this.#site.apply('photos', {
      together: true,
      services: [
        { name: 'photos', path: '/', command: ['sh', '-c', script], mounts: [{ volume: 'photos' }] },
      ],
      volumes: [{ name: 'photos', everySeconds: 3_600, pauseSeconds: 60 }],
    });
    await this.#site.untilRuns('photos', former);
  }

  /** The owner keeps these changes through a power cut. */
  async #edit(): Promise<void> {
    await this.#site.machine.run(
      `cd ${liveOn(this.#owner)}; ${edit(++this.#rounds)}; zpool sync ${this.#owner}`,
    );
    this.#expected = await this.#list(liveOn(this.#owner));
  }

  #list(directory: string): Promise<string> {
    return this.#site.machine.run(`cd ${directory}; ${list}`);
  }

  async #listCopy(): Promise<string> {
    const { machine } = this.#site;
    await this.#site.until(
      'the holder has applied its journal',
      async () => !(await machine.run(`ls -A ${volumesOf(this.#holder)}/.copies`)).includes('.journal.'),
    );
    return this.#list(copyOn(this.#holder));
  }

  async #assertFiles(directory: string): Promise<void> {
    assert.equal(await this.#list(directory), this.#expected);
  }
}
