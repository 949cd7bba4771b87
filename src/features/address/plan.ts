// Chooses the holder of the shared address. Pure.
//
// P1. The address moves only because of its holder, never because another node is better. So it does not move back.
// P2. A silent holder loses it once another node gets no ARP reply for it, or after `holderSilenceMs`. A busy agent or a new leader
//     therefore cuts no connections.
// P3. Without a successor, the holder stays named.
// P4. A ready node that has yet to report to this leader keeps its entry in the status, so an election writes nothing.
//
// The address leaves a holder whose agent or proxy has not responded for 3 s. It waits 5 s if the holder has only lost
// contact with the peers, or if its proxy cannot open a port that another node can.

import type { AddressReport, AddressStatus } from '../../model/network/address-schema.ts';
import { overdueMs } from '../../model/network/shared-address.ts';
import { addressLimits } from './limits.ts';

export interface NodeFacts {
  readonly name: string;
  readonly address: string;
  readonly isReady: boolean;
  readonly isDraining: boolean;
  /** Since its last heartbeat, or since this leader began. */
  readonly silentMs: number;
  /** About the current spec, in its current session. */
  readonly report: (AddressReport & { readonly ageMs: number }) | undefined;
}

export interface AddressPlan {
  readonly status: AddressStatus;
  /** Why the address leaves its holder. */
  readonly cause?: string;
  /** The node that should probe the address (P2). */
  readonly witness?: string;
}

/** `isVacant`: a witness has just got no ARP reply. */
export function planAddress(
  before: AddressStatus,
  nodes: readonly NodeFacts[],
  isVacant: boolean,
): AddressPlan {
  const holder = nodes.find(({ name }) => name === before.holder);
  const [best] = nodes
    .filter((node) => node !== holder && isResponsive(node) && canHold(node))
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  const failure = failureOf(holder, isVacant);
  const cause = failure ?? (holder && best && reasonToLeave(holder, best));
  if (best !== undefined && cause !== undefined) {
    const previous = failure === undefined && { previous: before.holder };
    return {
      status: { state: 'pending', holder: best.name, ...previous, ...listsOf(before, nodes, best) },
      ...(before.holder !== undefined && { cause }),
    };
  }
  const isSilent = holder === undefined || !isResponsive(holder);
  const isActive = isSilent
    ? failure === undefined && before.state === 'active'
    : holder.report?.role === 'holding';
  const rival = isSilent ? isActive && before.rival : holder.report?.rival;
  const isFinishing = nodes.some(
    ({ name, report, silentMs }) =>
      name === before.previous && report?.role !== 'none' && silentMs < addressLimits.holderSilenceMs,
  );
  return {
    status: {
      state: isActive ? 'active' : 'pending',
      ...(before.holder !== undefined && { holder: before.holder }), // P3
      ...(isFinishing && { previous: before.previous }),
      ...listsOf(before, nodes, holder),
      ...(rival && { rival }),
    },
    ...(isSilent && best !== undefined && { witness: best.name }),
  };
}

const isResponsive = ({ report, silentMs }: NodeFacts): boolean =>
  report !== undefined && silentMs < overdueMs;

const canHold = ({ report }: NodeFacts): boolean =>
  report?.isLeaving === false && report.problem === undefined;

/** Lower is better. A draining node is the last resort. */
const rankOf = ({ isDraining, report }: NodeFacts): number =>
  (isDraining ? 2 : 0) + (report?.lacksPorts === true ? 1 : 0);

/** Why the holder does not serve the address. */
function failureOf(holder: NodeFacts | undefined, isVacant: boolean): string | undefined {
  if (holder === undefined) return 'the node was deleted';
  if (isResponsive(holder)) return holder.report?.problem;
  if (isVacant) return 'the node stopped responding';
  return holder.silentMs >= addressLimits.holderSilenceMs
    ? 'the node lost contact with the leader'
    : undefined;
}

/** Why a working holder should hand over to `next`. Agents on one machine share the address, so they never do. */
function reasonToLeave(holder: NodeFacts, next: NodeFacts): string | undefined {
  const { report } = holder;
  if (report === undefined || holder.address === next.address) return undefined;
  if (report.isLeaving) return 'the agent is stopping';
  if (rankOf(next) >= rankOf(holder)) return undefined;
  if (holder.isDraining) return 'the node is draining';
  return report.ageMs >= addressLimits.lackingPortsMs ? 'the proxy cannot open a port' : undefined;
}

/** Lists the standby nodes and the problems. A node that has yet to report keeps its entries (P4). */
function listsOf(
  before: AddressStatus,
  nodes: readonly NodeFacts[],
  holder: NodeFacts | undefined,
): Pick<AddressStatus, 'standby' | 'problems'> {
  const ready = nodes.filter(({ isReady }) => isReady);
  const standby = ready
    .filter(({ address, isDraining }) => address !== holder?.address && !isDraining)
    .filter((node) => (node.report === undefined ? before.standby.includes(node.name) : canHold(node)))
    .map(({ name }) => name);
  const known = new Map(Object.entries(before.problems));
  const problems = ready.flatMap(({ name, report }) => {
    const problem = report === undefined ? known.get(name) : report.problem;
    return problem === undefined ? [] : [[name, problem] as const];
  });
  return {
    standby: standby.slice(0, addressLimits.listedMax),
    problems: Object.fromEntries(problems.slice(0, addressLimits.listedMax)),
  };
}
