// Base class of the commands that start a rollout and can follow it.
//
// W1. Progress goes to standard error; standard output holds only the command's result.
// W2. Ctrl-C stops following, never the rollout, and prints how to resume. A second Ctrl-C exits.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { unreachable } from '../../../lib/assert.ts';
import { parseDuration } from '../../../lib/duration.ts';
import { messageOf } from '../../../lib/errors.ts';
import type { Rollout } from '../../../model/services/rollout.ts';
import { printable } from '../../../views/text.ts';
import { exitFailed, exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { paintFor } from '../../output/colour.ts';
import type { AppOutcome } from '../apps/actions.ts';
import { type FollowOutcome, followRollouts, checkRollouts } from './rollout-follow.ts';
import { traceLines } from './trace-ids.ts';

/** How long a command that does not follow rollouts waits for its services to run. */
const checkMs = 5_000;

export abstract class FollowCommand extends OutputCommand {
  wait = Option.Boolean('--wait', {
    description: 'Wait for the rollout to finish (default on a terminal; disable with --no-wait)',
  });
  timeout = Option.String('--timeout', '5m', {
    description: 'How long to wait for the rollout: 30s, 5m, 1h',
  });
  protected override readonly startedMs = performance.now();

  /** Whether to follow the rollout: as requested, and by default on a terminal. */
  protected get follows(): boolean {
    const { stdout, stderr } = this.context;
    return this.wait ?? (isTerminal(stdout) && isTerminal(stderr));
  }

  /** Prints warnings on standard error. */
  protected warn(warnings: readonly string[]): void {
    const { stderr, env } = this.context;
    for (const warning of warnings)
      this.say(`${paintFor(stderr, env)('warning:', 'warning')} ${printable(warning)}`);
  }

  /** Prints the trace ids of the rollouts of these services, if the cluster exports traces. */
  protected async sayTraces(client: OrionClient, names: readonly string[]): Promise<void> {
    for (const line of await traceLines(client, names)) this.say(line);
  }

  /** Prints the result of a command on apps, and follows the rollouts of their services. */
  protected async showAppOutcome(client: OrionClient, outcome: AppOutcome): Promise<void> {
    const { services, lines, warnings, closing } = outcome;
    const names = services.map(({ metadata }) => metadata.name);
    await this.show(services, {
      table: () => lines.map((line) => `${line}\n`).join(''),
      names: () => names.map((name) => objectName('service', name)),
    });
    this.warn(warnings);
    if (this.follows && names.length > 0) await this.follow(client, names);
    for (const line of (await closing?.()) ?? []) this.say(printable(line));
  }

  /** The value of `--timeout`. Throws `USAGE`, so call it before making changes. */
  protected timeoutMs(): number {
    return parseDuration(this.timeout, '--timeout');
  }

  /**
   * Follows the rollouts of the services `names`, reports the outcome, and sets the exit code: 1 for a
   * failure or timeout, 130 for Ctrl-C. Returns the last observed state. `alongside` prints further lines
   * meanwhile, until the function that it returns is called.
   */
  protected async follow(
    client: OrionClient,
    names: readonly string[],
    alongside?: (print: (line: string) => void) => () => Promise<void>,
  ): Promise<FollowOutcome> {
    const timeoutMs = this.timeoutMs();
    // W2
    return interruptible(async (stop) => {
      const timer = setTimeout(() => stop.abort('late'), timeoutMs);
      try {
        const lines = this.liveLines();
        const finish = alongside?.((line) => lines.note(line));
        let outcome: FollowOutcome;
        try {
          outcome = await followRollouts(client, names, { lines, signal: stop.signal });
        } finally {
          await finish?.();
        }
        lines.expand();
        this.#conclude(outcome, stop.signal.reason === 'interrupted');
        return outcome;
      } finally {
        clearTimeout(timer);
      }
    });
  }

  /**
   * For scripts that do not follow rollouts: waits briefly for the services to run, and warns about those
   * that do not yet. A rollout that fails meanwhile sets the exit code 1.
   */
  protected async warnUnlessRunning(client: OrionClient, names: readonly string[]): Promise<void> {
    try {
      const say = (text: string): void => this.say(text);
      const { rollouts } = await checkRollouts(client, names, { forMs: checkMs, say });
      const failed = new Map([...rollouts].filter(([, rollout]) => rollout?.state === 'failed'));
      for (const name of names) {
        const rollout = rollouts.get(name);
        if (rollout?.state === 'complete') continue;
        const how =
          rollout === undefined ? '' : ` (${rollout.ready} of ${rollout.desired}): ${rollout.message}`;
        this.say(`warning: ${objectName('service', name)} does not run as asked yet${how}`);
        if (!failed.has(name)) this.say(moreOf(name));
      }
      if (failed.size > 0) this.#conclude({ end: 'failed', rollouts: failed }, false);
    } catch (error) {
      this.say(`warning: could not check whether the services are running: ${messageOf(error)}`);
    }
  }

  #conclude({ end, rollouts }: FollowOutcome, interrupted: boolean): void {
    const open = [...rollouts].filter(([, rollout]) => rollout?.state !== 'complete');
    const names = open.map(([name]) => name).join(' ');
    const { stderr, env } = this.context;
    const error = paintFor(stderr, env)('error:', 'bad');
    const goesOn = `the rollout continues. Follow it: orion rollout status ${names}`;
    switch (end) {
      case 'complete':
        return;
      case 'failed':
        this.exitCode = exitFailed;
        return this.say(`${error} not rolled out: ${names}\n${failureHints(open)}`);
      case 'stopped':
        this.exitCode = interrupted ? exitInterrupted : exitFailed;
        return this.say(
          interrupted ? `detached; ${goesOn}` : `${error} not done within ${this.timeout}; ${goesOn}`,
        );
      default:
        return unreachable(end);
    }
  }
}

const moreOf = (name: string): string =>
  `  progress: orion rollout status ${name}; logs: orion logs ${name}; why: orion why ${name}`;

/** Hints for failed rollouts. The replicas of the previous revision keep running. */
function failureHints(failed: readonly (readonly [string, Rollout | undefined])[]): string {
  return failed
    .flatMap(([name, rollout]) => [
      `  logs: orion logs ${name}; why: orion why ${name}`,
      ...(rollout !== undefined && rollout.revision > 1 && rollout.reverted === undefined
        ? [
            `  back: ${rollout.undoWithData ?? `orion rollout undo ${name}${rollout.hasNewerData ? ' --keep-data' : ''}`}`,
          ]
        : []),
    ])
    .join('\n');
}
