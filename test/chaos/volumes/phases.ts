// The phases of a copy, a move and a failover. `inject` returns when it has observed its phase, so that the second fault of the step hits it.
// A transfer is held in its phase until then, by stopping the sender's copier. `heal` waits until the ledger runs and is copied again.

import type { Volume } from '../../../src/model/objects.ts';
import type { VolumeOperation } from '../../../src/model/volumes/status-schema.ts';
import type { Daemon } from '../daemon.ts';
import type { Fault, Injection, Stage } from '../faults/fault.ts';
import { nowMs } from '../history.ts';
import { pick } from '../random.ts';
import { isolate } from './faults.ts';
import { type Baseline, hasEnded, type Ledger } from './ledger.ts';
import { copierOf, isPaused, signal, writtenBytes } from './processes.ts';

/** A busy machine may miss a short phase. */
const attemptsMax = 4;
const sampleMs = 2;
/** A receiver that has written this much is in a transfer. */
const receivedBytesMin = 256 * 1024;

interface Sample {
  readonly ledger: Ledger;
  readonly baseline: Baseline;
  readonly receiver: Daemon;
  /** As last read. Local observations are more recent. */
  readonly status: Volume['status'];
  readonly isReceiving: boolean;
}

const phase = (inject: Fault['inject']): Fault => ({ needs: ['volumes'], holdSeconds: [0.5, 2], inject });

/** Repeats a copy or a move until `isOn` holds. */
const during = (kind: 'copy' | 'move', isOn: (sample: Sample) => boolean): Fault =>
  phase(async (stage) => {
    for (let attempt = 1; ; attempt += 1) {
      const { isHit, ...injection } = await aim(stage, kind, isOn);
      if (isHit || attempt === attemptsMax) return aimed(stage.ledger(), isHit, injection);
      await injection.onFault?.();
    }
  });

async function aim(
  { fleet, prng, ledger: ledgerOf }: Stage,
  kind: 'copy' | 'move',
  isOn: (sample: Sample) => boolean,
): Promise<Injection & { readonly isHit: boolean }> {
  const ledger = ledgerOf();
  const baseline = await ledger.takeBaseline();
  const { owner, holder, pid } = baseline;
  const others = fleet.agents.filter((agent) => agent !== owner);
  const receiver = kind === 'copy' ? holder : pick(prng, others);
  ledger.route = { sender: owner, receiver };
  const [copier, writtenBefore] = [copierOf(owner), writtenBytes(copierOf(receiver))];
  let status = await ledger.status();
  let isOver = false;
  let isWatching = true;
  const holds = (): boolean => {
    const isReceiving = writtenBytes(copierOf(receiver)) - writtenBefore > receivedBytesMin;
    return isOn({ ledger, baseline, receiver, status, isReceiving });
  };
  const watch = async (): Promise<void> => {
    const body = kind === 'move' ? { to: receiver.id } : {};
    const { id } = await fleet.until(`the ${kind} begins`, () => ledger.post(kind, body));
    const sample = async (): Promise<boolean> => {
      status = await ledger.status();
      isOver = hasEnded(status, id);
      return isWatching && !isOver;
    };
    while (await sample()) await fleet.sleep(10 * sampleMs);
    isOver = hasEnded((status = await ledger.status()), id);
  };
  const watching = watch().finally(() => (isWatching = false));
  watching.catch(() => {}); // awaited below
  const isWaiting = (): boolean => isWatching && !holds();
  while (isWaiting()) await fleet.sleep(sampleMs);
  signal(copier, 'SIGSTOP');
  isWatching = false;
  await watching;
  return {
    isHit: holds() && (kind === 'move' || !isOver),
    target: `${owner.id} to ${receiver.id}`,
    async onFault() {
      await ledger.inspectCopy(baseline).finally(() => signal(copier, 'SIGCONT'));
      await fleet.until('the ledger is not paused', () => !isPaused(pid)); // Healing must not be what thaws it.
    },
    beforeHeal: () => ledger.inspectCopy(baseline),
    heal: () => ledger.settle(),
  };
}

function aimed({ history }: Ledger, isHit: boolean, injection: Injection): Injection {
  history.push({ kind: 'aim', isHit });
  return { ...injection, target: `${injection.target}${isHit ? '' : ', missed'}` };
}

const inStep =
  (step: VolumeOperation['step']) =>
  ({ status }: Sample): boolean =>
    status.operation?.step === step;

/** Takes the volumes' node away with `lose`, which returns how to bring it back, and waits until the leader has noticed. */
async function loseOwner(
  ledger: Ledger,
  lose: (owner: Daemon) => Promise<Injection['heal']>,
): Promise<Baseline & { readonly injection: (hasFailedOver: () => Promise<boolean>) => Injection }> {
  const { fleet, history } = ledger;
  const baseline = await ledger.takeBaseline();
  const { owner, holder, copiedRows } = baseline;
  ledger.route = { sender: owner, receiver: holder };
  history.push({ kind: 'failover', from: owner.id, atMs: nowMs(), copiedRows });
  const bringBack = await lose(owner);
  await fleet.until(`${owner.id} is not ready`, async () =>
    (await fleet.list('nodes')).some(
      ({ metadata, status }) => metadata.name === owner.id && status.state !== 'ready',
    ),
  );
  const injection = (hasFailedOver: () => Promise<boolean>): Injection => ({
    target: `${owner.id} to ${holder.id}`,
    beforeHeal: () => ledger.inspectCopy(baseline),
    async heal() {
      await fleet.until('the volumes fail over', hasFailedOver);
      await fleet.until(`the ledger runs on another node than ${owner.id}`, () => !ledger.runsOn(owner));
      await bringBack();
      await ledger.apply('manual');
      await ledger.settle();
    },
  });
  return { ...baseline, injection };
}

/** After a crash of the node. The fault comes before the request, or between its commit and the start of the ledger. */
const manualFailover = (moment: 'request' | 'start'): Fault =>
  phase(async ({ fleet, ledger: ledgerOf }) => {
    const ledger = ledgerOf();
    const { epoch, holder, injection } = await loseOwner(ledger, async (owner) => {
      await fleet.crashNode(owner);
      return () => owner.start();
    });
    const failOver = async (): Promise<boolean> =>
      (await ledger.status()).epoch > epoch || Boolean(await ledger.post('failover'));
    await fleet.until('the node is down', async () =>
      (await fleet.list('nodes')).some(({ status }) => status.state === 'down'),
    );
    if (moment === 'start') await fleet.until('the volumes fail over', failOver);
    const onFault = (): Promise<unknown> => failOver().catch(() => {}); // `heal` finds out how it ended
    return aimed(ledger, !ledger.runsOn(holder), { ...injection(failOver), onFault });
  });

/** The node is only cut off, so its ledger runs until the node stops it. The fault comes while the leader waits. */
const automaticFailover = phase(async (stage) => {
  const ledger = stage.ledger();
  await ledger.apply({ afterSeconds: 10, maxAgeSeconds: 3_600 });
  await stage.fleet.until(
    'the node acknowledges',
    async () => (await ledger.status()).fence?.acknowledged === true,
  );
  const { epoch, injection } = await loseOwner(ledger, (owner) => isolate(stage, owner));
  const hasFailedOver = async (): Promise<boolean> => (await ledger.status()).epoch > epoch;
  return aimed(ledger, !(await hasFailedOver()), injection(hasFailedOver));
});

export const phases = {
  'copy-pause': during('copy', ({ baseline }) => isPaused(baseline.pid)),
  'copy-send': during('copy', ({ isReceiving }) => isReceiving),
  'move-prepare': during('move', (sample) => inStep('preparing')(sample) && sample.isReceiving),
  'move-stop': during('move', inStep('stopping')),
  'move-finish': during('move', inStep('finishing')),
  'move-start': during(
    'move',
    ({ ledger, baseline, receiver, status }) => status.epoch > baseline.epoch && !ledger.runsOn(receiver),
  ),
  'failover-request': manualFailover('request'),
  'failover-start': manualFailover('start'),
  'failover-auto': { ...automaticFailover, needs: ['volumes', 'namespaces'] },
} satisfies Record<string, Fault>;
