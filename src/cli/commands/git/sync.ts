// `orion git sync`: polls a repository now, and waits for the result of its commit.

import { Option } from 'clipanion';
import type { Deployment, Repository } from '../../../features/git/schema.ts';
import { present } from '../../../lib/assert.ts';
import { parseDuration } from '../../../lib/duration.ts';
import { messageOf } from '../../../lib/errors.ts';
import { appNamed } from '../../../model/apps.ts';
import { commitText } from '../../../views/commit-text.ts';
import { holdTextWithDeadline, shownHoldIn } from '../../../views/explain/hold-text.ts';
import { printable } from '../../../views/text.ts';
import { readWorld } from '../../connection/read-world.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { paintFor } from '../../output/colour.ts';
import { type LiveLine, LiveLines } from '../../output/live-lines.ts';
import { followRollouts } from '../services/rollout-follow.ts';

/** How often a sync whose poll has not ended looks for a hold on the app. */
const holdReadMs = 2_000;

export class GitSyncCommand extends OutputCommand {
  static override paths = [['git', 'sync']];
  static override usage = {
    category: 'Apps',
    description: 'Poll a followed repository now, and wait for its deployment.',
    details: 'Exits with status 1 if the newest commit has failed, or if the repository cannot be read.',
    examples: [['Try a failed commit again', '$0 git sync shop --retry']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  retry = Option.Boolean('--retry', false, { description: 'Try failed commits again' });
  accept = Option.String('--accept', {
    description: 'Deploy a commit that empties values or replaces mounts, by the id in its failure',
  });
  timeout = Option.String('--timeout', '30m', { description: 'How long to wait (default: 30m)' });

  #announced: string | undefined;
  #hold: string | undefined;
  #holdReadMs = -Infinity;
  /** Stops showing the rollouts of the announced commit. */
  #following: AbortController | undefined;

  protected override async run(): Promise<void> {
    const signal = AbortSignal.timeout(parseDuration(this.timeout, '--timeout'));
    const repository = this.client().repository(this.name);
    if (this.accept !== undefined) await repository.accept(this.accept);
    if (this.retry) await repository.retry();
    try {
      const synced = repository.sync({
        signal,
        onProgress: (one) => this.#announce(one),
        onWait: () => this.#sayHold(),
      });
      await this.#conclude(await synced.finally(() => this.#following?.abort()));
    } catch (error) {
      if (!signal.aborted) throw error;
      const hint = this.#hold === undefined ? `describe repository/${this.name}` : `why app/${this.name}`;
      this.#fail(`not done within ${this.timeout}; the cluster continues: orion ${hint}`);
    }
  }

  async #sayHold(): Promise<void> {
    if (performance.now() < this.#holdReadMs + holdReadMs) return;
    this.#holdReadMs = performance.now();
    // The sync goes on across a change of the leader.
    const world = await readWorld(this.client(), [
      'services',
      'jobs',
      'assignments',
      'nodes',
      'volumes',
    ]).catch(() => undefined);
    if (world === undefined) return;
    const app = appNamed(this.name, [...world.services.values(), ...world.objects.Job.values()]);
    const hold = app && shownHoldIn(world, app);
    const text = hold && holdTextWithDeadline(hold);
    if (text !== undefined && text !== this.#hold) this.say(`the deployment waits: ${printable(text)}`);
    this.#hold = text;
  }

  #announce({ commit, rollouts = {}, notes = [] }: Deployment): void {
    this.#hold = undefined;
    if (this.#announced === commit.id) return;
    this.#announced = commit.id;
    this.#following?.abort();
    this.say(`deploying ${commitText(commit)}`);
    for (const note of notes) this.say(`  ${printable(note)}`);
    this.#follow(Object.keys(rollouts));
  }

  /** Shows only progress: the deployment has the result, with the output of a failed replica. */
  #follow(services: readonly string[]): void {
    const { stderr, env } = this.context;
    this.#following = new AbortController();
    const { signal } = this.#following;
    const live = new LiveLines(stderr, paintFor(stderr, env));
    const show = (all: readonly LiveLine[]): void =>
      signal.aborted ? undefined : live.show(all.filter(({ tone }) => tone !== 'bad'));
    followRollouts(this.client(), services, { lines: { show, note: () => undefined }, signal }).catch(
      (error: unknown) =>
        signal.aborted || this.say(`warning: cannot show the progress: ${messageOf(error)}`),
    );
  }

  async #conclude(repository: Repository): Promise<void> {
    const { poll, deployments } = repository.status;
    const object = objectName('Repository', this.name);
    if (poll?.error !== undefined) return this.#fail(`cannot sync ${object}: ${poll.error}`);
    const failures = deployments
      .filter(({ preview, state }) => preview === true && state === 'failed')
      .map(({ branch, message = '' }) => `preview of ${branch}: ${message.replaceAll(/\s+/g, ' ')}`);
    for (const warning of [...(poll?.warnings ?? []), ...failures])
      this.say(`warning: ${printable(warning)}`);
    const { commit, state, message, losses } = present(deployments[0], 'a successful poll records a commit');
    if (state === 'failed') {
      const hint = losses ? '' : `\nPush a fix, or try it again: orion git sync ${this.name} --retry`;
      return this.#fail(`failed to deploy ${commitText(commit)}\n${message}${hint}`);
    }
    await this.showOutcome(repository, [object], `deployed ${commitText(commit)}`);
  }

  #fail(message: string): void {
    this.exitCode = exitFailed;
    this.say(`error: ${message.split('\n').map(printable).join('\n')}`);
  }
}
