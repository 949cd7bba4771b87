// On the leader: gives each repository loops of its own, so that a slow server delays no other repository.

import { isProxyStarting } from '../../model/services/rollout.ts';
import { type Controller, LeaderLoop } from '../../server/control/leader-loop.ts';
import type { RowChange } from '../../server/state/view.ts';
import { Poller } from './poller.ts';
import type { Deployment, Poll, Repository } from './schema.ts';
import { type GitHost, Scope } from './scope.ts';
import { resultOf } from './state/deployments.ts';
import { StatusReporter } from './status-reporter.ts';

interface Followed {
  readonly scope: Scope;
  readonly poller: Poller;
  readonly reporter: StatusReporter;
  readonly loops: readonly Controller[];
}

export class GitController implements Controller {
  readonly #host: GitHost;
  readonly #followed = new Map<string, Followed>();
  #term: number | undefined;

  constructor(host: GitHost) {
    this.#host = host;
  }

  start(term: number): void {
    this.stop();
    this.#term = term;
    for (const repository of this.#host.peer.view.table('repository').values()) this.#follow(repository);
  }

  stop(): void {
    this.#term = undefined;
    for (const name of this.#followed.keys()) this.#drop(name);
  }

  onChanges(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      if (before?.metadata.generation === after?.metadata.generation) continue;
      if (before?.kind === 'Repository') this.#drop(before.metadata.name);
      if (after?.kind === 'Repository') this.#follow(after);
    }
  }

  tick(): void {
    for (const { loops } of this.#followed.values()) for (const loop of loops) loop.tick();
  }

  /** Requests a poll, at a limited rate. */
  wake(name: string): void {
    this.#followed.get(name)?.poller.wake();
  }

  /** Requests a poll now. `lastPoll` is undefined until it has ended. */
  sync(name: string): void {
    this.#followed.get(name)?.poller.sync();
  }

  lastPoll(name: string): Poll | undefined {
    const followed = this.#followed.get(name);
    const poll = followed?.poller.last;
    return followed && poll && { ...poll, warnings: [...poll.warnings, ...followed.reporter.warnings] };
  }

  #follow(repository: Repository): void {
    if (this.#term === undefined) return;
    const scope = new Scope(this.#host, this.#term, repository);
    const poller = new Poller(scope);
    const reporter = new StatusReporter(scope);
    const loops = [poller, reporter, new RolloutWatcher(scope)];
    for (const loop of loops) loop.start(this.#term);
    this.#followed.set(repository.metadata.name, { scope, poller, reporter, loops });
  }

  #drop(name: string): void {
    this.#followed.get(name)?.scope.end();
    this.#followed.delete(name);
  }
}

/** Ends the deployments of a repository when their rollouts have ended. */
class RolloutWatcher extends LeaderLoop {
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
