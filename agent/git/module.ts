// Serves the leader's git calls, and loads their code with the first one.

import { gitCalls } from '../../src/protocol/agent/git.ts';
import type { AgentModule } from '../module.ts';
import { removeWorkDirectories } from './work-directory.ts';
import type { GitWorker } from './worker.ts';

interface GitModule {
  /** Resolves once the processes and files of all calls are gone. The end of the session aborts them. */
  finished(): Promise<void>;
}

export const gitModule: AgentModule<void, GitModule> = ({ serve, directory, user, archives, log }) => {
  const cleaned = removeWorkDirectories(directory);
  const running = new Set<Promise<unknown>>();
  let worker: GitWorker | undefined;
  for (const call of gitCalls) {
    serve(call, (request, signal) => {
      const response = Promise.all([import('./worker.ts'), cleaned]).then(([loaded]) => {
        worker ??= new loaded.GitWorker({ directory, mustIsolate: user !== undefined, archives, log });
        return worker.perform(request, signal);
      });
      running.add(response);
      return response.finally(() => running.delete(response));
    });
  }
  return { finished: async () => void (await Promise.allSettled([cleaned, ...running])) };
};
