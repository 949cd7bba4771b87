// Ends the deployments of a repository when their rollouts have ended.

import { isProxyStarting } from '../../model/services/rollout.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Deployment } from './schema.ts';
import type { Scope } from './scope.ts';
import { resultOf } from './state/deployments.ts';

export class RolloutWatcher extends LeaderLoop {
  readonly #scope: Scope;

  constructor(scope: Scope) {
    super((error) => scope.onError(error));
    this.#scope = scope;
  }

  protected override next(): (() => Promise<unknown>) | undefined {
    const scope = this.#scope;
    if (!scope.repository.status.deployments.some((one) => this.#hasEnded(one))) return undefined;
    return () => scope.propose({ kind: 'deployment.finish', ...scope.planned });
  }

  /** A success waits for the proxies, so that a deployed service can be reached. */
  #hasEnded({ rollouts }: Deployment): boolean {
    if (rollouts === undefined) return false;
    const { view } = this.#scope.host.peer;
    const result = resultOf(rollouts, view, (name) => view.services.get(name));
    if (result?.state !== 'deployed') return result !== undefined;
    const hasPorts = Object.keys(rollouts).some((name) => view.services.get(name)?.spec.ports.length !== 0);
    return !hasPorts || ![...view.nodes.values()].some(isProxyStarting);
  }
}
