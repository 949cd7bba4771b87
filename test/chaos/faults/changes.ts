// Changes that a cluster goes through. `inject` returns when the change is under way, so that a second fault hits it in the middle;
// `heal` completes it, as an operator would.

import { messageOf } from '../../../src/lib/errors.ts';
import type { SecurityResponse } from '../../../src/protocol/api/machines.ts';
import { mainFile } from '../../e2e/program.ts';
import { largeManifest } from '../../e2e/services.ts';
import type { Daemon } from '../daemon.ts';
import type { Fleet } from '../fleet.ts';
import type { Request } from '../http.ts';
import { pick } from '../random.ts';
import { anyPeer, type Fault, labelOf } from './fault.ts';

const post = (path: string, body: object = {}): Request => ({ method: 'POST', path, body });

/** Repeats a change of members until it succeeds, or a refusal with `doneText` shows that an earlier attempt did. */
function changeMembers(fleet: Fleet, request: Request, doneText: string): Promise<unknown> {
  return fleet.until('the members change', async () => {
    // After a committed write, an earlier attempt is either committed or gone.
    await fleet.call({ method: 'PUT', path: '/api/settings/barrier', body: { data: '' } });
    await fleet.call(request).catch((error: unknown) => {
      if (!messageOf(error).includes(doneText)) throw error;
    });
  });
}

async function add(fleet: Fleet, joiner: Daemon, { replace }: { readonly replace: boolean }): Promise<void> {
  await fleet.until(`${joiner.id} listens`, () => fleet.view(joiner));
  const body = { id: joiner.id, ...fleet.addressesOf(joiner.host), replace };
  await changeMembers(
    fleet,
    post('/api/cluster/peers', body),
    replace ? 'nothing to replace' : 'ALREADY_MEMBER',
  );
}

const removal = ({ id }: Daemon): Request => ({ method: 'DELETE', path: `/api/cluster/peers/${id}` });

async function remove(fleet: Fleet, peer: Daemon): Promise<void> {
  await changeMembers(fleet, removal(peer), 'NOT_FOUND');
  await fleet.discard(peer);
}

function makeLeader(fleet: Fleet, peer: Daemon): Promise<unknown> {
  return fleet.until(
    `${peer.id} leads`,
    async () =>
      (await fleet.view(peer)).leader === peer.id ||
      fleet.call(post('/api/cluster/transfer', { to: peer.id }), peer),
  );
}

export const changes = {
  snapshot: {
    async inject({ fleet, followers: [sleeper] }) {
      const others = fleet.peers.filter((peer) => peer !== sleeper);

      const resume = sleeper.pause();
      // A leader keeps its log for the followers that it has heard. The last of these has begun to lead without the sleeper.
      for (const peer of others.slice(0, 2)) await makeLeader(fleet, peer);
      const { log } = await fleet.until('a peer responds', () => fleet.view(others[0]));
      // Two megabytes fill several segments (preload/short-log.ts), and give the snapshot several chunks.
      for (const name of ['bulk-1', 'bulk-2'])
        await fleet.insist(post('/api/apply', largeManifest(name)), others[0]);
      await fleet.until(`no log reaches back to ${sleeper.id}`, async () => {
        const views = await Promise.all(others.map((peer) => fleet.view(peer)));
        return views.every((view) => view.log.base > log.lastIndex);
      });
      resume();
      const hasInstalled = async (): Promise<boolean> =>
        (await fleet.view(sleeper)).appliedIndex > log.lastIndex;
      return {
        target: sleeper.id,
        heal: () => fleet.until(`${sleeper.id} installs a snapshot`, hasInstalled),
      };
    },
  },
  'add-member': {
    needs: ['open'],
    async inject({ fleet, followers }) {
      const joiner = fleet.startJoiner();
      await add(fleet, joiner, { replace: false });
      return { target: joiner.id, heal: () => fleet.untilHealthy().then(() => remove(fleet, followers[0])) };
    },
  },
  'remove-member': {
    needs: ['open'],
    async inject(stage) {
      const { fleet } = stage;
      const peer = anyPeer(stage);
      await add(fleet, fleet.startJoiner(), { replace: false });
      await fleet.untilHealthy();
      const attempt = fleet.call(removal(peer)).catch(() => {}); // `remove` finds out how it ended
      await fleet.sleep(stage.prng.int({ from: 0, to: 20 }));
      return { target: labelOf(stage, peer), heal: () => attempt.then(() => remove(fleet, peer)) };
    },
  },
  'replace-member': {
    needs: ['open'],
    async inject(stage) {
      const { fleet } = stage;
      const peer = anyPeer(stage);
      await fleet.discard(peer);
      await add(fleet, fleet.startJoiner(peer.id), { replace: true });
      return { target: labelOf(stage, peer), heal: () => {} };
    },
  },
  readdress: {
    needs: ['namespaces', 'addresses'],
    inject({ fleet, prng, leader, followers }) {
      const moved = pick(prng, [
        [leader],
        [followers[0], ...fleet.agents.slice(0, 1)],
        [...fleet.peers, ...fleet.agents],
      ]);
      for (const { host } of moved) fleet.network.readdress?.(host);
      return { target: moved.map(({ id }) => id).join(' '), heal: () => {} };
    },
  },
  /** One step of a rolling upgrade. Where everything runs this build already, it is a step of a rolling restart. */
  upgrade: {
    async inject({ fleet, prng }) {
      const daemons = [fleet.peers, fleet.agents]
        .filter((all) => all.length > 0)
        .map((all) => all.find(({ program }) => program.mainFile !== mainFile) ?? pick(prng, all));
      const target = daemons
        .map(({ id, program }) => (program.mainFile === mainFile ? `${id} (same build)` : id))
        .join(' ');
      for (const daemon of daemons) {
        await daemon.stop();
        daemon.program.mainFile = mainFile;
        daemon.start();
      }
      return { target, heal: () => {} };
    },
  },
  rollout: {
    needs: ['agents'],
    async inject({ fleet, prng }) {
      const names = (await fleet.list('services'))
        .filter(({ spec }) => spec.replicas > 0)
        .map(({ metadata }) => metadata.name);
      for (const name of names) await fleet.insist(post(`/api/services/${name}/restart`));
      await fleet.sleep(prng.int({ from: 0, to: 1_000 }));
      return { target: names.join(' '), heal: () => {} };
    },
  },
  drain: {
    needs: ['agents'],
    async inject({ fleet, node }) {
      const { id } = node();
      await fleet.insist(post(`/api/nodes/${id}/drain`, { force: true }));
      const heal = async (): Promise<void> => {
        await fleet.until(`${id} is drained`, async () =>
          (await fleet.list('assignments')).every(({ spec }) => spec.node !== id),
        );
        await fleet.insist(post(`/api/nodes/${id}/uncordon`));
      };
      return { target: id, heal };
    },
  },
  /** A new authority makes every machine renew its certificate. */
  'renew-certificates': {
    needs: ['locked'],
    async inject({ fleet }) {
      const security = (): Promise<SecurityResponse> => fleet.call({ path: '/api/security' });
      await fleet.until('the last rotation is over', async () => (await security()).authorities.length === 1);
      await fleet.until(
        'a rotation begins',
        async () =>
          (await security()).authorities.length > 1 ||
          fleet.call(post('/api/security/rotate', { finish: false })),
      );
      const heal = (): Promise<unknown> =>
        fleet.until('all certificates are renewed', async () =>
          (await security()).machines.every(({ renewed }) => renewed),
        );
      return { target: 'all machines', heal };
    },
  },
} satisfies Record<string, Fault>;
