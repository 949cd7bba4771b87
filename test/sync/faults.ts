// The faults of the suite `sync-faults`. Each begins with current mirrors, and returns when the app has reacted.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Prng } from '../../src/lib/prng.ts';
import type { Fleet, Step } from './fleet.ts';
import type { Guest } from './guest.ts';

type Roles = Awaited<ReturnType<Fleet['roles']>>;
type Fault = (fleet: Fleet, roles: Roles, prng: Prng) => Promise<unknown>;

const untilLeft = (fleet: Fleet, owner: Guest): Promise<Guest> =>
  fleet.untilWrites((guest) => guest !== owner);

const untilAlone = async (fleet: Fleet): Promise<void> => {
  await fleet.until(
    'the mirror is lost',
    async () => (await fleet.volume()).status.mirror?.state !== 'current',
  );
  await fleet.untilWrites();
};

const eitherOf = ({ owner, mirror }: Roles, prng: Prng): Guest => (prng.fraction() < 0.5 ? owner : mirror);

const fill =
  'fallocate -l 4G /var/lib/filler || cat /dev/zero >> /var/lib/filler || true; [ $(stat -fc %a /var/lib) -lt 16 ]';

/** Returns while the kernel shows a resync in progress. */
async function beginResync(fleet: Fleet, { mirror }: Roles): Promise<void> {
  await fleet.cut(mirror, 'guests');
  await untilAlone(fleet);
  const { owner } = await fleet.roles();
  await owner.run(
    'cd /var/lib/orion/volumes/notes/data; dd if=/dev/urandom of=noise bs=1M count=24 conv=fsync; rm noise',
  );
  await Promise.all([owner.run('until grep -q SyncSource /proc/drbd; do sleep 0.1; done'), fleet.uncut()]);
}

const faults: Readonly<Record<string, Fault>> = {
  'power cut of the owner': (fleet, { owner }) => fleet.pullPlugs(owner).then(() => untilLeft(fleet, owner)),
  'power cut of the mirror': (fleet, { mirror }) => fleet.pullPlugs(mirror).then(() => untilAlone(fleet)),
  'power cut of the leader': (fleet, { leader }) =>
    fleet.pullPlugs(leader).then(() => untilLeft(fleet, leader)),
  async 'power cut of owner and mirror, of which one returns'(fleet, roles, prng) {
    await fleet.pullPlugs(roles.owner, roles.mirror);
    await eitherOf(roles, prng).powerOn();
    await fleet.untilWrites();
  },
  async 'the owner reaches only its clients'(fleet, { owner }) {
    await fleet.cut(owner, 'guests', 'peers');
    await untilLeft(fleet, owner);
  },
  async 'the owner loses the peers, but not its mirror'(fleet, { owner }) {
    await fleet.cut(owner, 'peers');
    await untilLeft(fleet, owner);
  },
  'owner and mirror lose each other': (fleet, { owner }) =>
    fleet.cut(owner, 'guests').then(() => untilAlone(fleet)),
  async 'a partition that ends while the cluster decides'(fleet, roles, prng) {
    await fleet.cut(eitherOf(roles, prng), 'guests', 'peers');
    await sleep(1_500 + 4_000 * prng.fraction());
  },
  'an agent is killed, and restarts': (_, roles, prng) => eitherOf(roles, prng).stopAgent('KILL'),
  "the owner's agent is killed, and stays away": (fleet, { owner }) =>
    owner.stopAgent('KILL').then(() => untilLeft(fleet, owner)),
  async 'a tunnel is killed'(fleet, roles, prng) {
    await eitherOf(roles, prng).killTunnel();
    await untilAlone(fleet);
  },
  async 'a disk is full, and owner and mirror lose each other'(fleet, roles, prng) {
    await eitherOf(roles, prng).run(fill);
    await fleet.untilWrites();
    await fleet.cut(roles.mirror, 'guests');
    await untilAlone(fleet);
  },
  async 'a power cut during a resync'(fleet, roles, prng) {
    await beginResync(fleet, roles);
    await fleet.pullPlugs(eitherOf(roles, prng));
  },
};

/** Each round has every fault once, in a random order. */
export function randomFaults(fleet: Fleet, count: number, prng: Prng): Step[] {
  const all = Object.entries(faults);
  return Array.from({ length: Math.ceil(count / all.length) })
    .flatMap((_, round) => all.map(([name, fault]) => ({ name, fault, rank: round + prng.fraction() })))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, count)
    .map(({ name, fault }, at) => [
      `${at + 1}: ${name}`,
      async () => {
        await fleet.untilCurrent();
        await fault(fleet, await fleet.spread(), prng);
        await fleet.heal();
        await fleet.untilWrites();
        await fleet.untilCurrent();
        await fleet.compareImages();
      },
    ]);
}
