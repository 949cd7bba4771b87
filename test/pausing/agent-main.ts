// A bare agent as a process of its own, so that a test can kill it. It serves `calls` over its IPC channel.

import type { Pause } from '../../agent/volumes/copier/writers.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { startBareAgent } from './bare-agent.ts';

const agent = await startBareAgent(process.argv[2] ?? '');
const writers = agent.pausing.writersOf(['db']);
let pause: Pause | undefined;

const calls = {
  assign: (set: readonly Assigned[]) => agent.assign(set),
  statuses: () => agent.supervisor.statuses,
  leaseFile: () => agent.leaseFile,
  mapped: async () => [...(await writers.mappedInodes())].map(Number),
  pause: async (maxMs: number) => void (pause = await writers.pause(maxMs)),
  resume: async () => (await present(pause, 'there was a pause').resume()).isWhole,
  hold: () => agent.pausing.beginDevicePause('db'),
  endHold: () => agent.pausing.endDevicePause('db'),
  hook(assignmentId: string, command: string[]) {
    const actions = [{ command, timeoutSeconds: 600 }];
    const run = { id: 'run-1', hook: 'afterDeploy' as const, revision: 1, actions };
    agent.session.handlers.dispatch({ type: 'hook.run', service: assignmentId, assignmentId, run });
  },
  async exec(assignmentId: string, argv: string[]) {
    const { assigned, ports, runtime } = present(agent.supervisor.liveOf(assignmentId), 'the replica runs');
    await runtime.attach({ assigned, ports, argv });
  },
  stop: () => agent.stop(),
};

export type Calls = typeof calls;

process.on('message', (message) => {
  const { name, args } = message as { readonly name: keyof Calls; readonly args: unknown[] };
  void (async () => Reflect.apply(calls[name], undefined, args) as unknown)().then(
    (result) => process.send?.({ result }),
    (error: unknown) => process.send?.({ error: messageOf(error) }),
  );
});
process.send?.({});
