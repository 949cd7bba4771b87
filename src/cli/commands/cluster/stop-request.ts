// Stop requests for long-running processes: a signal, or an IPC message from the parent `orion dev`.
// Workloads outlive agents; only `dev` asks an agent to stop its services too.
//
// T1. A signal or the death of the parent means "stop, and leave the services running".
// T2. A second signal has its default action: the process exits at once.
// T3. A separate signal notifies an agent of a machine shutdown.

/** What a parent sends over the channel of `child_process.spawn`. */
export interface StopMessage {
  readonly kind: 'stop';
  /** True: an agent stops its services, too. */
  readonly services: boolean;
}

interface StopRequest extends StopMessage {
  /** The machine shuts down. */
  readonly isShutdown?: true;
}

const signals = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** Resolves with the first stop request. `onShutdown`: the signal that announces a machine shutdown (T3). */
export function stopRequested(onShutdown?: NodeJS.Signals): Promise<StopRequest> {
  return new Promise((resolve) => {
    const leaveServices = (): void => settle({ kind: 'stop', services: false });
    const shutDown = (): void => settle({ kind: 'stop', services: true, isShutdown: true });
    const onMessage = (message: unknown): void => {
      if (isStopMessage(message)) settle(message);
    };
    const settle = (request: StopRequest): void => {
      for (const signal of signals) process.off(signal, leaveServices);
      if (onShutdown !== undefined) process.off(onShutdown, shutDown);
      process.off('disconnect', leaveServices);
      process.off('message', onMessage);
      resolve(request);
    };
    for (const signal of signals) process.on(signal, leaveServices);
    if (onShutdown !== undefined) process.on(onShutdown, shutDown);
    process.on('disconnect', leaveServices);
    process.on('message', onMessage);
  });
}

function isStopMessage(message: unknown): message is StopMessage {
  return typeof message === 'object' && message !== null && 'kind' in message && message.kind === 'stop';
}
