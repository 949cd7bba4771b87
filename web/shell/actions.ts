// The actions that the frame around the views starts. with-actions.ts loads them.

import { offerFor } from '../../src/views/model/actions.ts';
import { send } from '../../src/views/model/questions.ts';
import { rebalance, stopRebalance } from '../../src/views/model/rebalance.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { commandsFor } from '../actions/commands.ts';
import { settle } from '../actions/settle.tsx';
import { store } from '../live/store.ts';
import { terminalOnlyKeys } from './keys.ts';

export { settle };

export const offerRebalance = (): void => settle(rebalance(store.world));

export const endRebalance = (): void => settle(send([stopRebalance]));

/** The handler of a key that acts on one object. */
export function objectHandlerOf(key: string, subject: Ref): (() => void) | undefined {
  const offer = terminalOnlyKeys.has(key) ? undefined : offerFor(key, [subject], store.world);
  if (offer !== undefined && offer.role === undefined) return () => settle(offer.outcome);
  return commandsFor(subject).find((one) => one.key === key)?.run;
}
