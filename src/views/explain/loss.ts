// Answers "can this machine be lost?" from the leader's plan, for `orion plan --lose` and both UIs.

import type { LossResponse } from '../../protocol/api/api.ts';
import type { PlannedVolume } from '../../protocol/api/dry-run.ts';
import { needsTakeover } from '../apps/survival.ts';
import type { Tone } from '../model/cells.ts';
import type { Ref } from '../model/refs.ts';

export const answerTones = {
  yes: 'good',
  mostly: 'accent',
  no: 'bad',
  unknown: 'dim',
} as const satisfies Record<string, Tone>;

export interface Verdict {
  readonly answer: keyof typeof answerTones;
  readonly reason: string;
}

export function namesText(all: readonly string[], max = 3): string {
  const names = [...new Set(all)];
  return names.slice(0, max).join(', ') + (names.length > max ? ` and ${names.length - max} more` : '');
}

const about = (names: readonly string[], text: (names: string) => string): readonly string[] =>
  names.length === 0 ? [] : [text(namesText(names))];

/**
 * No: something stays down until a user acts. Mostly: everything returns by itself, but not completely.
 * With `appOf`, the reason names apps in place of their services and volumes.
 */
export function verdictOf(plan: LossResponse, appOf?: (part: Ref) => string | undefined): Verdict {
  const { placement, volumes = [], continuing = [], ending = [], crowded = [], quorum, address } = plan;
  const volumesThat = (outcome: PlannedVolume['outcome']): readonly string[] =>
    volumes
      .filter((one) => one.outcome === outcome && one.losesNothing !== true)
      .filter(({ isIdle }) => isIdle !== true || outcome === 'lost')
      .map(({ name }) => appOf?.({ kind: 'Volume', name }) ?? `volume/${name}`);
  const aboutServices: typeof about = (names, text) =>
    about(
      names.map((name) => appOf?.({ kind: 'Service', name }) ?? name),
      text,
    );
  const moving = placement.filter(({ node }) => node !== null).map(({ service }) => service);
  const unplaced = placement.filter(({ node }) => node === null).map(({ service }) => service);
  const running = new Set([...continuing, ...moving]);
  const down = [...unplaced, ...ending].filter((name) => !running.has(name));
  const outages = [
    ...(quorum?.outcome === 'lost' ? ['the cluster would lose its quorum'] : []),
    ...aboutServices(down, (names) => `${names} would be down`),
    ...about(volumesThat('lost'), (names) => `no copy of ${names} would be left`),
    ...about(volumesThat('waits'), (names) => `${names} would wait for a manual failover`),
    ...(address?.outcome === 'lost' ? ['no node would hold the shared address'] : []),
  ];
  if (outages.length > 0) return { answer: 'no', reason: outages.join('; ') };
  // The placement has no jobs or sleeping services, and does not know of images that only one node has.
  const stuck = (plan.apps ?? []).filter(({ obstacles }) => obstacles.some(({ kind }) => kind === 'no-node'));
  const [noNode] = about(
    stuck.map(({ name }) => `app/${name}`),
    (names) => `${names} could run on no other node`,
  );
  if (noNode !== undefined) return { answer: 'no', reason: noNode };
  if (quorum?.outcome !== 'holds') return { answer: 'unknown', reason: 'the quorum could not be checked' };
  const losses = [
    ...about(volumesThat('failsOver'), (names) => `${names} would lose the writes since the last copy`),
    ...aboutServices(unplaced, (names) => `${names} would have fewer replicas`),
    ...about(
      crowded.map(({ node }) => node),
      (names) => `${names} would be short of memory`,
    ),
  ];
  if (losses.length > 0) return { answer: 'mostly', reason: losses.join('; ') };
  const interrupted = moving.filter((name) => !continuing.includes(name));
  const [reason = 'every service would keep running'] = aboutServices(
    interrupted,
    (names) => `${names} would restart on another node`,
  );
  const isMirrored = volumes.some(({ losesNothing, isIdle }) => losesNothing && !isIdle);
  return { answer: 'yes', reason: isMirrored ? `${reason}; the failover loses nothing` : reason };
}

export function quorumText({ quorum, apps = [] }: LossResponse): string {
  if (quorum === undefined) return 'not checked';
  const mayTakeOver = apps.some(({ obstacles }) => obstacles.some(needsTakeover));
  const { outcome, left, voters, need } = quorum;
  const count = `${left} of ${voters} voters left, ${need} needed`;
  return {
    holds: `holds (${count})`,
    lost: `lost (${count}), so nothing moves or fails over until it returns${mayTakeOver ? ', or you run `orion cluster takeover` on the other machine' : ''}`,
    unknown: 'lost if a voter runs on this machine; give each node the name of its peer',
  }[outcome];
}

export function addressText({ address, quorum }: LossResponse): string {
  if (address === undefined) return "no shared address, so clients of this machine's own address lose access";
  const fate = {
    stays: 'stays on another node',
    moves: quorum?.outcome === 'lost' ? 'cannot move without a quorum' : 'moves to another node',
    lost: 'has no other node that can hold it',
  }[address.outcome];
  return `${address.address} ${fate}`;
}
