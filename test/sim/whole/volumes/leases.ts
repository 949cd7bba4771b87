// The story of a long lease. An app has a member with volumes and one without. Its node loses contact twice: briefly, which must
// restart nothing, and then for long, while a user and further faults try to get a successor started early. At no moment may two
// nodes run a program of the app, and in the end one must run both.

import type { VolumeFacts } from '../../../../src/features/volumes/control/copies.ts';
import { present } from '../../../../src/lib/assert.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import { parseManifests } from '../../../../src/model/manifest/manifest.ts';
import { drawFrom } from '../../faults.ts';
import { Violation } from '../../observation.ts';
import type { SimAgent } from '../agent.ts';
import type { WholeCluster } from '../cluster.ts';
import { runUntil } from '../run.ts';
import type { WholePeer } from '../whole-peer.ts';
import type { Operator } from './operator.ts';

interface Stage {
  readonly cluster: WholeCluster;
  readonly prng: Prng;
  readonly operator: Operator;
  readonly leader: () => WholePeer | undefined;
  readonly facts: () => VolumeFacts | undefined;
  readonly ask: (body: CommandBody) => void;
}

/** Consecutive seeds go through all of them. */
const actions = ['failover', 'shorten', 'remove', 'restore', 'lengthen', 'wait'] as const;
const livenessMs = 250_000;

function applying(afterSeconds: number): CommandBody {
  const program = { path: '/srv', command: '/bin/program good', stop: { graceSeconds: 120 } };
  const spec = {
    together: true,
    services: [
      { name: 'store', ...program, mounts: [{ volume: 'data' }] },
      { name: 'front', ...program, dependsOn: ['store'] },
    ],
    volumes: [{ name: 'data', everySeconds: 5, failover: { afterSeconds } }],
  };
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'store' }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

export async function playLeases(seed: number, stage: Stage): Promise<void> {
  const { cluster, prng, facts, ask } = stage;
  const hosts = (): SimAgent[] => cluster.agents.filter(({ box }) => box.programs.size > 0);
  const pass = (ms: number, isDone = (): boolean => false): Promise<boolean> =>
    runUntil(cluster, ms, () => {
      if (hosts().length > 1)
        throw new Violation(
          `two writers: ${hosts()
            .map(({ box }) => box.name)
            .join(' and ')} run the app`,
        );
      return isDone();
    });
  const reach = async (what: string, isDone: () => boolean): Promise<void> => {
    if (!(await pass(livenessMs, isDone))) throw new Violation(`liveness: no ${what}`);
  };
  const serves = (): boolean =>
    hosts()[0]?.isHeard === true &&
    hosts()[0]?.box.programs.size === 2 &&
    facts()?.view.services.get('front')?.status.ready === 1;

  ask(applying(60));
  await reach(
    'protected app',
    () => serves() && facts()?.view.table('volume').get('data')?.status.lagSeconds !== undefined,
  );
  const owner = present(hosts()[0], 'the app runs');
  const pids = (): string =>
    [...owner.box.programs.values()].map(({ handle, isStopping }) => isStopping || handle.pid).join();
  const before = pids();
  const endBriefOutage = isolate(owner, stage);
  await pass(drawFrom(prng, { from: 6_000, to: 35_000 }));
  endBriefOutage();
  await reach('return', serves);
  if (pids() !== before) throw new Violation('needless stop: a brief outage has stopped the app');

  owner.box.ignoresSignals = prng.chance(0.75);
  await pass(3_000);
  const action = present(actions[(seed - 1) % actions.length], 'seeds begin at 1');
  const endOutage = isolate(owner, stage);
  cluster.note('strike', action, owner.box.name);
  const later = (act: () => void): void => cluster.time.after(drawFrom(prng, { from: 0, to: 55_000 }), act);
  if (prng.chance(0.5)) later(() => restartLeader(stage));
  if (action !== 'remove' && prng.chance(0.5)) later(endOutage);
  await pass(drawFrom(prng, { from: 0, to: 15_000 }));
  await reach('leader', () => facts() !== undefined);
  if (action === 'shorten' || action === 'lengthen') ask(applying(action === 'shorten' ? 10 : 90));
  if (action === 'remove') ask({ kind: 'node.delete', name: owner.box.name, force: true });
  await pass(12_000);
  if (action === 'failover' || action === 'remove' || action === 'restore')
    replaceData(action === 'restore', stage);
  await pass(50_000);
  await reach('successor', serves);
}

/** Cuts the node off, or stops its agent. Returns what ends that. */
function isolate(agent: SimAgent, { cluster, prng }: Stage): () => void {
  if (prng.chance(0.5)) {
    agent.kill();
    return () => agent.start();
  }
  agent.cut(cluster.peers.map(({ name }) => name));
  return () => agent.mend();
}

function restartLeader({ cluster, leader }: Stage): void {
  const peer = leader();
  peer?.crash('killed');
  cluster.time.after(2_000, () => peer?.isDown === true && peer.start());
}

function replaceData(isRestore: boolean, { facts, operator, ask }: Stage): void {
  const known = facts();
  const volume = known?.view.table('volume').get('data');
  if (known === undefined || volume === undefined) return;
  const command = isRestore ? operator.restore(volume, known) : operator.failover(volume, known, undefined);
  if (command !== undefined) ask(command);
}
