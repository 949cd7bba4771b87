// `orion logs SERVICE [-f] [--previous] [--since 10m] [--grep TEXT] ...`: prints the output of replicas.
//
// L1. Standard output holds only that output; gaps are reported on standard error. Only on a terminal are
//     times local, JSON lines prefixed with their level, and control characters escaped.

import { Option } from 'clipanion';
import { once } from 'node:events';
import type { LogsOptions } from '../../../client/logs.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { limits, MiB } from '../../../lib/limits.ts';
import { withZone } from '../../../lib/moment.ts';
import type { AppMembers } from '../../../model/apps.ts';
import { isRestartMark } from '../../../model/services/output.ts';
import { type LogLevel, levelOf, logLevels } from '../../../protocol/agent/log-level.ts';
import type { LogLine } from '../../../protocol/agent/logs.ts';
import { escaped } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { findApp, orApp } from '../../apps.ts';
import { parseCount } from '../../arguments.ts';
import { exitFailed } from '../../exit.ts';
import { isTerminal } from '../../is-terminal.ts';
import { ClientCommand } from '../../orion-command.ts';
import { type Tone, withoutColours } from '../../output/colour.ts';
import { messageFor } from '../../output/hints.ts';
import { appLogs } from '../apps/merged-logs.ts';

/** `source`: the member, in the log of an app. */
type Line = LogLine & { readonly source?: string };

const tones: Readonly<Record<LogLevel, Tone | undefined>> = {
  trace: 'faint',
  debug: 'faint',
  info: 'good',
  warn: 'warning',
  error: 'bad',
  fatal: 'bad',
};

/** A reader such as `less` may fall so far behind before the stream waits for it. */
const unreadBytesMax = 16 * MiB;

const keptDays = limits.logPreviousMs / (24 * 3_600_000);
const keptMiB = limits.logPreviousBytesMax / (1024 * 1024);

export class LogsCommand extends ClientCommand {
  static override paths = [['logs']];
  static override usage = {
    category: 'Inspection',
    description: 'Print the output of an app, service, job or run: replica index, time, line.',
    details: `Lines of all replicas are sorted by time. Those of an app start with their service or run. \`--since\` and \`--until\` take how long ago (\`30s\`, \`10m\`, \`2h\`, \`7d\`) or a time (\`14:30\`, \`2026-01-31 14:30\`, \`2026-01-31T14:30:00Z\`).

Exits with status 1 if the log of a replica is missing because its node is disconnected; the other logs are printed. Nodes keep the logs of replaced replicas for ${keptDays} days, up to ${keptMiB} MiB per node.`,
    examples: [
      ['Print the last ten lines and follow', '$0 logs hello -f --tail 10'],
      ['Show the output from before a crash or replacement', '$0 logs hello --previous'],
      ['Failures of the last ten minutes', "$0 logs hello --since 10m --grep '/time(d )?out|refused/' -i"],
      ['Follow warnings and errors', '$0 logs hello -f --level warn'],
      ['Follow all services and jobs of an app', '$0 logs app/photos -f'],
      ['All kept runs of a job', '$0 logs job/backup'],
      ['Follow the access log', '$0 logs hello --access -f'],
    ] as [string, string][],
  };

  service = Option.String({ name: 'SERVICE|app/NAME|job/NAME|run/NAME' });
  follow = Option.Boolean('-f,--follow', false, { description: 'Continue with new lines until interrupted' });
  previous = Option.Boolean('-p,--previous', false, {
    description: 'Output of earlier runs and of replaced replicas, even of a deleted service',
  });
  requests = Option.Boolean('--access', false, {
    description:
      'Requests through the proxies instead: time, client, request, host, status, bytes, seconds, replica',
  });
  replica = Option.String('--replica', { description: 'Only the replica with this index' });
  tail = Option.String('--tail', {
    description: `Number of existing lines to print per replica (default: ${limits.logTailLines}, or ${limits.logTailLinesMax} with the options below)`,
  });
  since = Option.String('--since', { description: 'Lines from this time on: 10m, 14:30' });
  until = Option.String('--until', { description: 'Lines up to this time' });
  grep = Option.String('--grep', {
    description: 'Lines with this text, or that match a regular expression: /time(d )?out/',
  });
  ignoreCase = Option.Boolean('-i,--ignore-case', false, {
    description: 'Make --grep case-insensitive',
  });
  level = Option.String('--level', {
    description: `JSON lines of this level or above (${logLevels.join(', ')}), and lines without a level`,
  });
  output = Option.String('-o,--output', 'text', {
    description: 'text, or json: one object per line, with source, run, index, time and line',
  });

  protected override async run(): Promise<void> {
    const { follow, previous, requests: access } = this;
    if (access && (previous || this.replica !== undefined)) {
      throw new OrionError(
        'USAGE',
        '--access shows the requests of all replicas: leave --previous and --replica out',
      );
    }
    if (follow && previous) throw new OrionError('USAGE', 'give -f or --previous, not both');
    if (follow && this.until !== undefined) throw new OrionError('USAGE', 'give -f or --until, not both');
    if (this.ignoreCase && this.grep === undefined) throw new OrionError('USAGE', '-i needs a --grep TEXT');
    if (this.output !== 'text' && this.output !== 'json')
      throw new OrionError('USAGE', `--output is text or json, not "${this.output}"`);
    const now = new Date();
    const options: LogsOptions = {
      follow,
      previous,
      access,
      ...(this.tail === undefined ? {} : { tail: parseCount(this.tail, '--tail') }),
      ...(this.since === undefined ? {} : { since: withZone(this.since, now) }),
      ...(this.until === undefined ? {} : { until: withZone(this.until, now) }),
      grep: this.grep,
      ignoreCase: this.ignoreCase,
      ...(this.level === undefined ? {} : { level: levelNamed(this.level) }),
      ...(this.replica === undefined ? {} : { replica: parseCount(this.replica, '--replica') }),
    };
    const client = this.client();
    const asApp = (app: AppMembers): Promise<boolean> => this.#printApp(app, options);
    const kinds = ['Service', 'Job'] as const;
    const asObject = async (): Promise<boolean> => {
      const hasLines = await this.#printAll(client.logs(this.service, options));
      // Nodes keep the logs of deleted services, so an unknown name is no error here.
      const app =
        previous && !hasLines ? await findApp(client, this.service, kinds).catch(() => undefined) : undefined;
      return app === undefined ? hasLines : asApp(app);
    };
    const hasLines = await orApp(client, { text: this.service, kinds }, asObject, asApp);
    if (previous && !hasLines) this.say(`no node keeps earlier logs of ${this.service}`);
  }

  async #printApp(app: AppMembers, options: LogsOptions): Promise<boolean> {
    if (this.replica !== undefined)
      throw new OrionError('USAGE', `--replica needs a service: see orion get services app/${app.name}`);
    const lines = appLogs(this.client(), app, options, {
      say: (text) => this.say(text),
      onForbidden: (source, error) => {
        this.say(`warning: ${source}: ${messageFor(error)}`);
        this.exitCode = exitFailed;
      },
    });
    const longest = Math.max(0, ...app.services.map(({ metadata }) => metadata.name.length));
    return this.#printAll(lines, isTerminal(this.context.stdout) ? longest + '/0'.length : 0);
  }

  /** Returns whether there were lines. `width`: of the column that names their writers. */
  async #printAll(lines: AsyncIterable<Line>, width = 0): Promise<boolean> {
    const { stdout } = this.context;
    let hasLines = false;
    // The lines that arrive together take one write.
    let held = '';
    const flush = (): void => {
      if (held !== '') this.print(held);
      held = '';
    };
    try {
      for await (const one of lines) {
        const { source, line, skipped, missing } = one;
        hasLines = true;
        if (skipped === undefined && missing === undefined) {
          if (held === '') setImmediate(flush);
          held += `${this.#textOf(one, width)}\n`;
        } else {
          flush();
          this.say(`warning: ${source === undefined ? '' : `${source}: `}${line.replace(/^\[orion\] /, '')}`); // L1
        }
        if (missing?.isReplaced === false) this.exitCode = exitFailed;
        if (stdout.writableLength > unreadBytesMax) await once(stdout, 'drain');
      }
    } finally {
      flush();
    }
    return hasLines;
  }

  #textOf({ source, index, run, time, line }: Line, width: number): string {
    if (this.output === 'json')
      return JSON.stringify({ source: source ?? this.service, run, index, time, line });
    const isForUser = isTerminal(this.context.stdout);
    const shown = isForUser
      ? this.#levelOf(line) +
        this.paint(escaped(withoutColours(line)), isRestartMark(line) ? 'warning' : undefined)
      : line;
    if (this.requests) return source === undefined ? shown : `${source.padEnd(width)} ${shown}`;
    const owner = run ?? source;
    const writer = owner === undefined ? String(index) : `${owner}/${index}`;
    return `${writer.padEnd(width)} ${isForUser ? timeText(time) : time} ${shown}`;
  }

  protected override advise(error: unknown): string | undefined {
    const mayBeJob =
      isOrionError(error, 'NOT_FOUND') && !this.service.includes('/') && !error.message.includes('app/');
    return mayBeJob ? `for a job: orion logs job/${this.service}` : super.advise(error);
  }

  #levelOf(line: string): string {
    const level = levelOf(line);
    return level === undefined ? '' : `${this.paint(level.toUpperCase().padEnd(5), tones[level])} `;
  }
}

function levelNamed(text: string): LogLevel {
  const level = logLevels.find((one) => one === text.toLowerCase());
  if (level !== undefined) return level;
  throw new OrionError('USAGE', `--level is one of ${logLevels.join(', ')}, not "${text}"`);
}
