// Builds the controllers that belong to no feature, and runs controllers on real timers.

import { eventLimits, limits } from '../../lib/limits.ts';
import { supportedLevel } from '../../model/level.ts';
import { probeMachine } from '../../platform/net/machine-probe.ts';
import { Control } from '../control/control.ts';
import { EventRecorder } from '../control/events.ts';
import { type DetectorOptions, FailureDetector } from '../control/failover/detector.ts';
import { Survey } from '../control/failover/survey.ts';
import { type Controller, runWhileLeading } from '../control/leader-loop.ts';
import { LevelRaise } from '../control/level-raise.ts';
import type { MeasuredMemory } from '../control/scheduler/load.ts';
import { PluginScores } from '../control/scheduler/plugin-scores.ts';
import type { PeerHost } from '../feature.ts';

export interface PeerControl {
  readonly control: Control;
  readonly recorder: EventRecorder;
  readonly levelRaise: LevelRaise;
}

export function createControl(
  { peer, propose, id, ports, clock, log, logError }: PeerHost,
  memory: () => MeasuredMemory,
): PeerControl {
  const scores = new PluginScores({
    view: peer.view,
    ask: (plugin, question) => ports().score(plugin, question),
    onEvent: (event) => recorder.record(event),
    nowMs: () => clock.monotonicMs(),
  });
  const control = new Control({
    scores,
    memory,
    volumes: () => ports().volumePlanner,
    waitForHome: (service) => ports().waitForHome(service),
    view: peer.view,
    propose,
    nowMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    soon: (callback) => clock.soon(callback),
    onError: logError('a controller failed'),
  });
  const recorder = new EventRecorder({
    self: id,
    members: () => {
      const { peers, alarms } = peer.cluster();
      const lacksFiles = (id: string): boolean =>
        alarms.some((alarm) => alarm.kind === 'archives' && alarm.peer === id);
      return peers.map(({ id, voter }) => ({ id, voter, lacksFiles: lacksFiles(id) }));
    },
    propose,
    nowMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    isUnderLoad: () => {
      const { waitingProposals, unflushedRows } = peer.measures();
      return (
        waitingProposals > eventLimits.waitingProposalsMax || unflushedRows > eventLimits.unflushedRowsMax
      );
    },
    onDropped: (count) => log({ count }, 'events were dropped under load'),
    onError: logError('events cannot be recorded'),
  });
  const levelRaise = new LevelRaise({
    view: peer.view,
    supportedLevel,
    members: () => peer.cluster().peers.map(({ level }) => level ?? null),
    propose,
    onError: logError('the level cannot be raised'),
  });
  return { control, recorder, levelRaise };
}

export function createFailureDetector(
  { peer, propose, clock, lookup, log, onStop, logError }: PeerHost,
  agents: Pick<DetectorOptions, 'heardMs' | 'callsOf'>,
): FailureDetector {
  const probe: DetectorOptions['probe'] = (request) => probeMachine(request, lookup);
  const survey = new Survey({ view: peer.view, probe, clock, log });
  onStop(async () => survey.close());
  return new FailureDetector({
    ...agents,
    view: peer.view,
    survey,
    probe,
    propose,
    nowMs: () => clock.monotonicMs(),
    onError: logError('early failover failed'),
  });
}

/** Runs `controllers` while the peer leads, until it stops. */
export function runControllers({ peer, onStop }: PeerHost, controllers: readonly Controller[]): void {
  const stop = runWhileLeading(peer, controllers, (tick) => {
    const timer = setInterval(tick, limits.controlTickMs);
    return () => clearInterval(timer);
  });
  onStop(async () => stop());
}
