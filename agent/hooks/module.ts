// Runs the hooks that the leader requests.

import type { AgentModule } from '../module.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';
import { Hooks } from './hooks.ts';

export const hookModule: AgentModule<{ readonly pausing: Pausing }, Hooks> = (host, { pausing }) => {
  const hooks = new Hooks({ ...host, pausing, placeOf: (id) => host.supervisor().placeOf(id) });
  host.on('hook.run', (message) => hooks.onRun(message));
  return hooks;
};
