// The input and output of the pure functions that look for problems.

import { isOpen } from '../../model/alerts/incident.ts';
import type { Usage } from '../../protocol/agent/usage.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import type { Ports } from '../../server/ports.ts';
import type { View } from '../../server/state/view.ts';
import type { Poll } from '../git/schema.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { Verdict } from './checks.ts';
import type { Incident } from './schema.ts';
import type { TrafficWindow } from './traffic-window.ts';

export interface Facts extends VolumeFacts {
  readonly view: View;
  /** The leader's wall clock. */
  readonly nowMs: number;
  readonly cluster: Pick<ClusterView, 'peers' | 'alarms'>;
  /** How far the clock of another peer is ahead of the leader's, if that is known. */
  readonly peerAheadMs: (peer: string) => number | undefined;
  readonly usage: Usage;
  readonly traffic: Pick<TrafficWindow, 'of'>;
  readonly lastPoll: (repository: string) => Poll | undefined;
  readonly dnsProblems: Ports['dnsProblems'];
  readonly verdictOf: (rule: string) => Verdict;
}

interface About {
  readonly alert: string;
  readonly subject: string;
  /** KIND/NAME, if a machine can list it, or other problems name it as their cause (causes.ts). */
  readonly object?: string;
}

export interface Problem
  extends About, Pick<Incident, 'severity' | 'summary' | 'node' | 'affected' | 'isNotice'> {
  readonly kind: 'problem';
  /** It fires after this long. */
  readonly forMs: number;
  /** Its start, if every leader can know it. Otherwise a pending incident records the start. */
  readonly sinceMs?: number;
  /** No pending incident records its start, so a new leader counts again. */
  readonly skipsPending?: true;
  /** It is expected to last for as long as the machine that caused it is down. */
  readonly needsMachine?: boolean;
  /** It is dropped while one of these has a problem: ALERT/SUBJECT, or the `object` of another finding. */
  readonly causes?: readonly string[];
}

/** Neither opens nor ends an incident. `hovering` ends one if it lasts. */
interface Doubt extends About {
  readonly kind: 'unknown' | 'hovering';
  /** Present if the subject is known to be unhealthy. It replaces the summary of an incident that fires. */
  readonly summary?: string;
}

/** A healthy subject has no finding. */
export type Finding = Problem | Doubt;

export const openIncidents = (view: View, alert: string): readonly Incident[] =>
  view.table('alert').get(alert)?.status.incidents.filter(isOpen) ?? [];

export const openIncident = (view: View, alert: string, subject: string): Incident | undefined =>
  openIncidents(view, alert).find((one) => one.subject === subject);

export const isFiring = (view: View, { alert, subject }: About): boolean =>
  openIncident(view, alert, subject)?.state === 'firing';

export const isNodeReady = (view: View, node: string): boolean =>
  view.nodes.get(node)?.status.state === 'ready';

/** As `causes`. */
export const downNodes = (view: View): readonly string[] =>
  [...view.nodes.values()]
    .filter(({ status }) => status.state !== 'ready')
    .map(({ metadata }) => `node-down/${metadata.name}`);

/** Drops the output of a program, which may contain secrets. */
export const withoutOutput = (message: string): string => message.split(/[;\n]/, 1)[0] ?? '';
