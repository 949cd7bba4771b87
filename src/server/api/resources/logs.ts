// `GET /api/{services,jobs,runs,apps}/:name/logs`: streams lines from the agents, with backpressure.
// Agents are connected to the leader, so other peers forward the request (pass-on.ts).

import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { parseMoment } from '../../../lib/moment.ts';
import { appNameOf } from '../../../model/apps.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { renderReason } from '../../../model/refusals/reason.ts';
import { askedOf } from '../../../model/scheduling/every-node.ts';
import { includes, type Role } from '../../../model/security/roles.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { fileKeysOf } from '../../../model/services/mounted-files.ts';
import { lineTestOf } from '../../../platform/logging/line-filter.ts';
import { type LogLevel, logLevels } from '../../../protocol/agent/log-level.ts';
import type { LogSelection } from '../../../protocol/agent/log-selection.ts';
import { loggedAppOf, type LogLine, type LogRequest, logSubjectOf } from '../../../protocol/agent/logs.ts';
import { mayHaveMoreLogs } from '../../dispatcher/log-targets.ts';
import { rowsOf } from '../../state/rows.ts';
import { reservationsIn } from '../../state/secret-users.ts';
import type { View } from '../../state/view.ts';
import { handle, type Handler } from '../handle.ts';
import { ReplyStream } from '../reply-stream.ts';
import { count, flag, type Query } from '../request.ts';
import { jobSpec } from '../spec/jobs.ts';
import { serviceSpec } from '../spec/objects.ts';
import type { NamedRoute } from '../spec/route.ts';
import { findObject } from './reading.ts';
import { viewerOf } from './visible.ts';

const ndjson = 'application/x-ndjson';
const plain = 'text/plain; charset=utf-8';

export const logRoutes: readonly Handler[] = [
  handleLogs(serviceSpec.logs, ''),
  handleLogs(jobSpec.logs, 'job/'),
  handleLogs(jobSpec.runLogs, 'run/'),
  handleLogs(serviceSpec.appLogs, 'app/'),
];

function handleLogs(route: NamedRoute, prefix: string): Handler {
  return handle(route, async ({ context, request, reply, params, view, readQuery, isLeader, forward }) => {
    const asked = parseLogRequest(readQuery(), `${prefix}${params.name}`);
    const isHead = request.method === 'HEAD'; // Whether there would be lines any peer knows.
    if (!isHead && !isLeader()) return forward();
    await context.controlPlane.readBarrier();
    const role = roleForSecrets(view, asked.service);
    const logRequest = { ...asked, maySeeSecrets: includes(viewerOf(request.raw).role, role) };
    assertExists(view, logRequest);
    if (!logRequest.maySeeSecrets && usesSecretsNow(view, logRequest)) throw hidden(role);
    const asJson = wantsJson(request.headers.accept);
    const type = asJson ? ndjson : plain;
    if (isHead) return reply.header('content-type', type).send();
    const stream = new ReplyStream(request, reply, context.clients);
    const close = context.logs.open(logRequest, {
      onLines: (lines) => stream.write(lines.map(asJson ? jsonLine : textLine).join('')),
      onEnd: (error) => stream.end(error),
    });
    stream.start(200, { 'content-type': type }, close);
    return reply;
  });
}

const selecting = ['since', 'until', 'grep', 'ignoreCase', 'level'] as const;

function parseLogRequest(query: Query<string>, service: string): Omit<LogRequest, 'maySeeSecrets'> {
  const previous = flag(query, 'previous');
  if (previous && flag(query, 'follow')) {
    throw new OrionError('MALFORMED', '"previous" cannot be combined with "follow".');
  }
  const access = flag(query, 'access');
  if (access && (previous || query.replica !== undefined)) {
    throw new OrionError(
      'MALFORMED',
      '"access" logs cover all replicas, and cannot be combined with "previous" or "replica".',
    );
  }
  const revision = count(query, 'revision', limits.logRevisionMax, undefined);
  if (revision !== undefined && (previous || access)) {
    throw new OrionError('MALFORMED', '"revision" cannot be combined with "previous" or "access".');
  }
  const select = selecting.some((key) => query[key] !== undefined) ? selectionOf(query) : undefined;
  if (select?.until !== undefined && flag(query, 'follow')) {
    throw new OrionError('MALFORMED', '"until" cannot be combined with "follow".');
  }
  const tail = select === undefined ? limits.logTailLines : limits.logTailLinesMax;
  return {
    service,
    ...(select !== undefined && { select }),
    ...(previous && { previous }),
    ...(access && { access }),
    ...(revision !== undefined && { revision }),
    replica: count(query, 'replica', limits.replicasMax, undefined),
    tail: count(query, 'tail', limits.logTailLinesMax, tail),
    follow: flag(query, 'follow'),
  };
}

function selectionOf(query: Query<(typeof selecting)[number]>): LogSelection {
  const { since, until, grep, level } = query;
  const nowMs = Date.now();
  const selection = {
    ...(since !== undefined && { since: parseMoment(since, 'since', nowMs) }),
    ...(until !== undefined && { until: parseMoment(until, 'until', nowMs) }),
    ...(grep !== undefined && { grep }),
    ...(flag(query, 'ignoreCase') && { ignoreCase: true }),
    ...(level !== undefined && { level: levelNamed(level) }),
  };
  if (grep === undefined && 'ignoreCase' in selection) {
    throw new OrionError('MALFORMED', '"ignoreCase" requires "grep".');
  }
  if (grep === '' || (grep?.length ?? 0) > limits.logGrepChars) {
    throw new OrionError('MALFORMED', `"grep" must be 1 to ${limits.logGrepChars} characters.`);
  }
  lineTestOf(selection); // Throws for an expression that is none.
  return selection;
}

function levelNamed(text: string): LogLevel {
  const level = logLevels.find((one) => one === text);
  if (level !== undefined) return level;
  throw new OrionError('MALFORMED', `"level" must be one of ${logLevels.join(', ')}, not "${text}".`);
}

/** A replica exists while its service wants it, and for as long as anything of it is left. */
function assertExists(view: View, { service, replica, previous }: LogRequest): void {
  if (previous === true) return; // Nodes keep logs of what was deleted, too.
  const app = loggedAppOf(service);
  if (app !== undefined) {
    if (mayHaveMoreLogs(view, service)) return;
    throw new OrionError('NOT_FOUND', renderReason(['no-such-app', app]));
  }
  const { kind, name } = logSubjectOf(service);
  if (kind !== 'Service') return void findObject(view, kind, name);
  const row = findObject(view, 'Service', service);
  if (replica === undefined || askedOf(row).has(replica)) return;
  if (view.assignmentsOfService(service).some(({ spec }) => spec.index === replica)) return;
  const message = `Service ${service} has no replica ${replica}: it has ${row.status.desired}, counted from 0.`;
  throw new OrionError('NOT_FOUND', message);
}

/** The services and jobs whose output a request reads. */
function programsOf(view: View, subject: string): readonly (Service | Job)[] {
  const app = loggedAppOf(subject);
  if (app !== undefined)
    return [...view.services.values(), ...view.table('job').values()].filter((one) => appNameOf(one) === app);
  const { kind, name } = logSubjectOf(subject);
  const job = kind === 'Run' ? (view.table('run').get(name)?.spec.job ?? '') : name;
  return [kind === 'Service' ? view.services.get(name) : view.table('job').get(job)].filter(
    (one) => one !== undefined,
  );
}

/** A developer can have a service print any secret that is not reserved. */
export function roleForSecrets(
  view: View,
  subject: string,
  reservationOf = reservationsIn(rowsOf(view)),
): Role {
  const secrets = programsOf(view, subject).flatMap(({ spec }) => Array.from(secretsOf(spec)));
  return secrets.some((secret) => reservationOf(secret) !== undefined) ? 'admin' : 'developer';
}

/** Only for a clear refusal. Whether a log is withheld depends on the replica that wrote it (dispatcher/service-logs.ts, L5). */
export const usesSecretsNow = (
  view: View,
  { service, access }: Pick<LogRequest, 'service' | 'access'>,
): boolean =>
  access !== true &&
  loggedAppOf(service) === undefined &&
  programsOf(view, service).some(({ spec }) => secretsOf(spec).size + fileKeysOf(spec).length > 0);

const hidden = (role: Role): OrionError =>
  new OrionError(
    'FORBIDDEN',
    `These logs may contain secrets. Reading them needs the role ${role === 'admin' ? role : 'developer or admin'}.`,
  );

const wantsJson = (accept: string | undefined): boolean =>
  /\bapplication\/(x-)?ndjson\b|\bapplication\/json\b/.test(accept ?? '');

const textLine = ({ source, index, time, line }: LogLine): string =>
  `${source === undefined ? '' : `${source}/`}${index} ${time} ${line}\n`;
const jsonLine = (line: LogLine): string => `${JSON.stringify(line)}\n`;
