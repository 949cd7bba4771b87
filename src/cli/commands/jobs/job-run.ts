// `orion run JOB [-f]`: starts a run, and with -f follows it to its end.
//
// R1. With -f, standard output has only the output of the run, or with -o the finished run instead.
// R2. The exit code is 0 only if the run succeeded. It comes from the run's status, so a lost log stream does not change it.

import { Option } from 'clipanion';
import { createReadStream } from 'node:fs';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { jobLimits, KiB, limits } from '../../../lib/limits.ts';
import { isActive } from '../../../model/jobs/jobs.ts';
import { payloadOf } from '../../../model/jobs/payload.ts';
import type { Run } from '../../../model/objects.ts';
import { unreadable } from '../../../project/input-text.ts';
import { runReason } from '../../../views/explain/job-text.ts';
import { formatDuration, printable } from '../../../views/text.ts';
import { parseVariables } from '../../arguments.ts';
import { exitFailed, exitInterrupted, exitOk } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { objectName, parseName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { Outages } from '../../output/outages.ts';

export class RunCommand extends OutputCommand {
  static override paths = [['run']];
  static override usage = {
    category: 'Jobs',
    description: 'Start a run of a job now.',
    details:
      'With -f, the command prints the output of the run and exits with its exit code, or with 1 if the run did not succeed and has none. With -f and -o json, it prints the finished run instead. Ctrl-C does not stop the run; `orion cancel` stops it.',
    examples: [
      ['In the background', '$0 run backup'],
      ['Deploy only if it succeeds', '$0 run migrate -f && $0 apply -f orion.yaml'],
      ['With a variable and further arguments', '$0 run backup -f -e TARGET=nas -- --full'],
      ['With a file as its standard input', '$0 run import --input orders.csv'],
    ] as [string, string][],
  };

  job = Option.String({ name: 'JOB' });
  args = Option.Rest({ name: 'ARGUMENT' });
  follow = Option.Boolean('-f,--follow', false, { description: 'Print its output, and wait for its result' });
  env = Option.Array('-e,--env', { description: 'Variable for this run, as KEY=value; may be repeated' });
  input = Option.String('--input', {
    description: 'File to pass as its standard input; - for standard input',
  });

  protected override async run(): Promise<void> {
    const created = await this.client().runJob(parseName('Job', this.job), {
      ...(this.env !== undefined && { env: parseVariables(this.env) }),
      ...(this.args.length > 0 && { args: this.args }),
      ...(this.input !== undefined && { input: payloadOf(await this.#read(this.input)) }),
    });
    const run = objectName('run', created.metadata.name);

    if (!this.follow) return this.showOutcome(created, [run], 'created');
    this.say(`${run} created`);

    const [ended] = await interruptible((stop) =>
      Promise.all([
        this.#untilEnded(created, stop.signal),
        this.showsTable ? this.#printOutput(created, stop.signal) : undefined, // R1
      ]).finally(() => stop.abort()),
    );
    if (ended === undefined) {
      this.say(`${run} is still running: orion cancel ${run} stops it`);
      this.exitCode = exitInterrupted;
      return;
    }
    if (!this.showsTable) await this.showOutcome(ended, [run], 'created');
    this.say(`${run} ${printable(resultText(ended))}`);
    this.exitCode = ended.status.state === 'succeeded' ? exitOk : ended.status.exitCode || exitFailed; // R2
  }

  /** Stops at the limit, because a stream may have no end. */
  async #read(file: string): Promise<Buffer> {
    let bytes = Buffer.alloc(0);
    try {
      for await (const chunk of file === '-' ? this.context.stdin : createReadStream(file)) {
        bytes = Buffer.concat([bytes, Buffer.from(chunk)]);
        if (bytes.length > jobLimits.runBytesMax) break;
      }
    } catch (error) {
      throw unreadable(file, messageOf(error), error);
    }
    if (bytes.length <= jobLimits.runBytesMax) return bytes;
    throw new OrionError(
      'USAGE',
      `--input is larger than ${jobLimits.runBytesMax / KiB} KiB; pass a path or URL of the data instead`,
    );
  }

  /** Undefined if `signal` aborts first. Throws NOT_FOUND if the run is deleted before its result is seen. */
  async #untilEnded(created: Run, signal: AbortSignal): Promise<Run | undefined> {
    if (!isActive(created)) return created; // the response to a repeated request
    const { name, resourceVersion: from } = created.metadata;
    const { onPeer } = new Outages((text) => this.say(text));
    const updates = this.client().watch({
      kinds: ['Run'],
      fieldSelector: `metadata.name=${name}`,
      from,
      signal,
      onPeer,
    });
    let reported = '';
    for await (const update of updates) {
      if (update.type !== 'RESET' && update.type !== 'CHANGE') continue;
      const [run] =
        update.type === 'RESET'
          ? update.items
          : update.changes.flatMap(({ type, object }) => (type === 'DELETED' ? [] : object));
      if (run?.kind !== 'Run')
        throw new OrionError('NOT_FOUND', `run/${name} was deleted before its result was known.`);
      if (!isActive(run)) return run;
      const reason = runReason(run);
      if (reason !== '' && reason !== reported)
        this.say(`run/${name} is ${run.status.state}: ${printable(reason)}`);
      reported = reason;
    }
    return undefined;
  }

  async #printOutput({ metadata, spec }: Run, signal: AbortSignal): Promise<void> {
    const lines = this.client().logs(`run/${metadata.name}`, {
      follow: true,
      tail: limits.logTailLinesMax,
      signal,
    });
    try {
      for await (const { index, line, skipped, missing } of lines) {
        if (skipped === undefined && missing === undefined)
          this.print(spec.tasks > 1 ? `${index} ${line}\n` : `${line}\n`);
        else this.say(`warning: ${line.replace(/^\[orion\] /, '')}`);
      }
    } catch (error) {
      this.say(`warning: the output is incomplete: ${messageOf(error)}`); // R2
    }
  }
}

const verbs: Partial<Record<Run['status']['state'], string>> = {
  cancelled: 'was cancelled',
  unknown: 'has no known result',
};

function resultText(run: Run): string {
  const { state, durationSeconds, attempts } = run.status;
  const effort = [formatDuration(durationSeconds), attempts > 1 ? `${attempts} attempts` : '']
    .filter(Boolean)
    .join(' and ');
  const reason = runReason(run);
  return `${verbs[state] ?? state}${effort && ` after ${effort}`}${reason && `: ${reason}`}`;
}
