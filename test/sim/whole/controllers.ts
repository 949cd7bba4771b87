// The controllers of one process, tied to its peer as the composition root ties them: at work while it may control.

import { PlaceController } from '../../../src/features/places/controller.ts';
import { VolumeController } from '../../../src/features/volumes/control/controller.ts';
import { OperationController } from '../../../src/features/volumes/control/operation-controller.ts';
import { volumePlanner } from '../../../src/features/volumes/control/planner.ts';
import type { VolumeStates } from '../../../src/features/volumes/control/states.ts';
import { limits } from '../../../src/lib/limits.ts';
import type { CommandBody } from '../../../src/model/command.ts';
import { Control } from '../../../src/server/control/control.ts';
import {
  type Controller,
  type Leadership,
  runWhileLeading,
} from '../../../src/server/control/leader-loop.ts';
import { LevelRaise } from '../../../src/server/control/level-raise.ts';
import type { Peer } from '../../../src/server/peer/peer.ts';
import { Decisions } from './decisions.ts';
import type { SimProcess } from './process.ts';

export function runControllers(options: {
  readonly peer: Peer;
  readonly process: SimProcess;
  /** Hears the term in which the peer may control, and undefined when it may not. */
  readonly onTerm: (term: number | undefined) => void;
  readonly onError: (error: unknown) => void;
  readonly note: (what: string, ...fields: (string | number | undefined)[]) => void;
  /** The highest level that this build supports. */
  readonly level: number;
}): Control {
  const { peer, process, onTerm, onError, level, note } = options;
  const decisions = new Decisions(peer.view);
  const control = new Control({
    volumes: () => volumePlanner,
    view: peer.view,
    propose: async (term, body) => {
      note('decides', JSON.stringify(body));
      const settled = decisions.proposed(body);
      try {
        return await peer.proposeAsLeader(term, body);
      } finally {
        settled();
      }
    },
    nowMs: () => process.clock.monotonicMs(),
    wallMs: () => process.clock.wallMs(),
    soon: (callback) => process.clock.soon(callback),
    onError,
  });
  const levelRaise = new LevelRaise({
    view: peer.view,
    supportedLevel: level,
    members: () => peer.cluster().peers.map((one) => one.level ?? null),
    propose: (term, body) => peer.proposeAsLeader(term, body),
    onError,
  });
  peer.onChanges((_, changes) => control.onChanges(changes));
  peer.onControlTerm((term) => {
    onTerm(term);
    for (const part of [control, levelRaise]) {
      if (term === undefined) part.stop();
      else part.start(term);
    }
  });
  const tick = (): void => {
    control.tick();
    levelRaise.tick();
    process.clock.after(limits.controlTickMs, tick);
  };
  tick();
  return control;
}

export function runVolumeControllers(options: {
  readonly peer: Peer;
  readonly process: SimProcess;
  readonly states: VolumeStates;
  readonly onError: (error: unknown) => void;
  readonly note: (what: string, ...fields: (string | number | undefined)[]) => void;
}): void {
  const { peer, process, states, onError, note } = options;
  const common = {
    view: peer.view,
    states,
    propose: (term: number, body: CommandBody) => {
      note('decides', JSON.stringify(body));
      return peer.proposeAsLeader(term, body);
    },
    nowMs: () => process.clock.monotonicMs(),
    onError,
  };
  const controllers = [
    new VolumeController({ ...common, peers: () => peer.cluster().peers, spareBytesOf: () => undefined }),
    new PlaceController(common),
    new OperationController({ ...common, fetchImage: async () => ({}) }),
  ];
  runOnLeader(peer, process, controllers);
}

export function runOnLeader(peer: Leadership, process: SimProcess, controllers: readonly Controller[]): void {
  runWhileLeading(peer, controllers, (tick) => {
    let cancel: () => void;
    const later = (): void => {
      cancel = process.clock.after(limits.controlTickMs, () => {
        later();
        tick();
      });
    };
    later();
    return () => cancel();
  });
}
