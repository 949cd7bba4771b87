// Apps on real NFS and CIFS, whose server is late, hangs, is off, and comes back. The server has a network namespace in the machine.
//
// The engine mounts the shares of the apps `nfs` and `smb`, and the machine those of `mounted`. The app `other` uses none.

import assert from 'node:assert/strict';
import type { Step } from '../sync/fleet.ts';
import type { Site } from './site.ts';

const nas = '10.79.0.2';
const onNas = 'nsenter --net=/run/netns/nas';
const password = 'open-sesame';
const image = 'localhost/busybox:1';
const agentDirectory = '/var/lib/orion';

/** By service: the directories of the server to which it writes. */
const exported = { nfs: ['nfs'], smb: ['smb'], mounted: ['nfs', 'smb'] } as const;
const users = Object.entries(exported);

const setUp = `modprobe -a nfsd nfsv4 cifs veth
  ip netns add nas; ip link add nas type veth peer eth0 netns nas; ip addr add 10.79.0.1/24 dev nas; ip link set nas up
  ip -n nas link set lo up; ip -n nas link set eth0 up
  mkdir -p /nas /mnt/nfs /mnt/smb /var/lib/nfs /var/lib/samba/private /etc/samba /run/samba /var/cache/samba /var/log/samba
  mount -t tmpfs tmpfs /nas; mkdir /nas/nfs /nas/smb; touch /var/lib/nfs/etab; ${onNas} mount -t nfsd nfsd /proc/fs/nfsd
  echo '/nas *(rw,fsid=0,no_root_squash,no_subtree_check)' > /etc/exports
  printf '[global]\\nload printers = no\\nsmb ports = 445\\n[smb]\\npath = /nas/smb\\nread only = no\\n' > /etc/samba/smb.conf
  printf '%s\\n' '${password}' '${password}' | smbpasswd -s -a root; printf 'username=root\\npassword=${password}\\n' > /etc/nas
  printf '${nas}:/nfs /mnt/nfs nfs4 nofail\\n//${nas}/smb /mnt/smb cifs credentials=/etc/nas,nofail\\n' > /etc/fstab
  cd "$(mktemp -d)"; mkdir bin; cp /bin/busybox bin; ln -s busybox bin/sh
  tar -c . | podman import -q -c 'STOPSIGNAL SIGKILL' - ${image}
  mkdir -p /run/podman; setsid podman system service --time 0 > /dev/console 2>&1 &
  until [ -S /run/podman/podman.sock ]; do sleep 1; done`;

const switchOn = `${onNas} exportfs -r; ${onNas} rpc.mountd -N 3 > /dev/console 2>&1; ${onNas} rpc.nfsd -N 3 -G 10 -L 10 2
  ${onNas} smbd > /dev/console 2>&1; until ${onNas} ss -ltn | grep -q :445; do sleep 1; done
  ip -n nas addr add ${nas}/24 dev eth0`;

/** No client is told. */
const switchOff = `ip -n nas addr flush dev eth0; ${onNas} rpc.nfsd 0; kill -9 $(ip netns pids nas); rm /run/samba/smbd.pid`;

/** The server still accepts connections, and acknowledges what it gets. */
const hang = `${onNas} nft 'table ip hang { chain output { type filter hook output priority 0; tcp flags & psh == psh drop; }; }'`;

/** It logs the name of each file that all its shares have acknowledged. */
const writerOf = (service: string, shares: readonly string[]): string[] => [
  '/bin/sh',
  '-c',
  `while sleep 3; do name=${service}-$(date +%s)
    ${shares.map((share) => `echo $name | dd of=/${share}/$name conv=fsync status=none &&`).join(' ')} echo "wrote $name"; done`,
];

export class SharesJourney {
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  steps(): readonly Step[] {
    const { machine } = this.#site;
    return [
      ['a node starts', () => this.#start()],
      ['while the server is late, only its apps wait', () => this.#deploy()],
      ['they start when it is there', () => this.#comeBack(`${switchOn}; mount -a`)],
      ['while it hangs, the agent and another app restart', () => this.#hang()],
      ['its apps continue when it responds', () => this.#comeBack(`${onNas} nft delete table ip hang`)],
      [
        'while it is off, the restart of its apps does not hold up that of another',
        () => machine.run(switchOff).then(() => this.#restartAll()),
      ],
      ['its apps continue when it is back', () => this.#comeBack(switchOn)],
    ];
  }

  async #start(): Promise<void> {
    await this.#site.machine.powerOn();
    await this.#site.machine.run(setUp);
    await this.#site.startAgent('node-1', agentDirectory);
  }

  async #deploy(): Promise<void> {
    const { machine } = this.#site;
    const container = { pull: 'never', network: 'none' };
    const nfs = { type: 'nfs', device: ':/nfs', options: `addr=${nas},nfsvers=4`, target: '/nfs' };
    const smb = {
      type: 'cifs',
      device: `//${nas}/smb`,
      options: `username=root,password=${password}`,
      target: '/smb',
    };
    const mounts = exported.mounted.map((name) => ({
      source: `/mnt/${name}`,
      target: `/${name}`,
      shared: true,
      remote: true,
    }));
    const fields = {
      nfs: { container: { ...container, shares: [nfs] } },
      smb: { container: { ...container, shares: [smb] } },
      mounted: { container, mounts },
    };
    for (const name of ['nfs', 'smb', 'mounted'] as const)
      await this.#site.apply(name, {
        services: [{ name, image, command: writerOf(name, exported[name]), ...fields[name] }],
      });
    const other = { name: 'other', image, container, command: ['/bin/sh', '-c', 'sleep 99999'] };
    await this.#site.apply('other', {
      services: [{ ...other, mounts: [{ volume: 'other', target: '/data' }] }],
    });
    await this.#site.untilRuns('other');
    for (const [service] of users) assert.equal(await this.#site.replicaOf(service), undefined);
    assert.equal(await machine.run('find /mnt/nfs /mnt/smb /nas -type f'), '');
  }

  async #hang(): Promise<void> {
    const replicas = (): Promise<unknown> =>
      Promise.all(users.map(([service]) => this.#site.replicaOf(service)));
    const before = await replicas();
    await this.#site.machine.run(hang);
    await this.#restartOther();
    await this.#site.machine.run('kill -9 $(cat /run/node-1.pid)');
    await this.#site.startAgent('node-1', agentDirectory);
    await this.#restartOther();
    assert.deepEqual(await replicas(), before);
  }

  async #restartAll(): Promise<void> {
    for (const [service] of users) await this.#site.client.restart(service);
    await this.#restartOther();
  }

  async #restartOther(): Promise<void> {
    const former = await this.#site.untilRuns('other');
    await this.#site.client.restart('other');
    await this.#site.untilRuns('other', former);
  }

  /** Each app must write again, and the server must have all that it has acknowledged. */
  async #comeBack(script: string): Promise<void> {
    const { machine } = this.#site;
    const since = await machine.run(`{ ${script}; } > /dev/console; date +%s`);
    for (const [service, shares] of users) {
      const names = await this.#site.until(`${service} writes`, async () => {
        const written: readonly string[] =
          (await this.#site.orion(`logs ${service} --tail 1000`)).match(/(?<=wrote )\S+/g) ?? [];
        return written.some((name) => name > `${service}-${since}`) && written;
      });
      for (const share of shares)
        assert.equal(await machine.run(`cd /nas/${share}; cat ${names.join(' ')}`), names.join('\n'));
    }
  }
}
