// `POST /hooks/NAME`: starts a run for a caller that authenticates with the webhook's secret.
//
// W1. The operation id is derived from the identity of the delivery. Operations are replicated, so a delivery starts one run,
//     whichever peers and leaders it reaches.
// W2. A delivery that started no run can be sent again.
// W3. A failed authentication and a known replay write nothing.
// W4. A delivery waits longer for a leader than other requests do, because GitHub never retries.
// W5. A replay is a conflict, except for GitLab, which disables a webhook after four failures.

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { hash128, randomId } from '../../lib/hash.ts';
import { jobLimits } from '../../lib/limits.ts';
import type { CommandBody } from '../../model/command.ts';
import { payloadOf } from '../../model/jobs/payload.ts';
import { findHook } from '../../model/jobs/triggers.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { webhookUse } from '../../model/security/secret-uses.ts';
import { accepted, type ApiContext, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { originOf } from '../../server/api/submit.ts';
import type { PeerHost } from '../../server/feature.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { View } from '../../server/state/view.ts';
import { webhookLimits } from './limits.ts';
import { isFromGitLab, provenDelivery } from './signatures.ts';
import { webhookSpec } from './spec.ts';

type HookCommand = Extract<CommandBody, { kind: 'job.hook' }>;

type Outcome =
  | { readonly kind: 'started'; readonly run: string }
  | { readonly kind: 'replay'; readonly run: string | undefined };

export const webhookRoutes = ({
  openSecret,
  clock,
}: Pick<PeerHost, 'openSecret' | 'clock'>): readonly Handler[] => [
  handle(
    webhookSpec.deliver,
    async ({ context, request, reply, params, view }) => {
      const { headers } = request;
      const hook = params.name;
      const body = Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0);
      const deadlineMs = clock.monotonicMs() + webhookLimits.deliveryMs; // W4
      const leftMs = (): number => deadlineMs - clock.monotonicMs();
      await context.controlPlane.readBarrier(leftMs());
      const found = findHook(view.table('job').values(), hook);
      if (found === undefined)
        throw new OrionError('NOT_FOUND', `No job has a hook "${hook}" among its triggers.`);
      const { job, secret } = found;
      const proven = provenDelivery(headers, body, readSecret(context.unredactedView, openSecret, secret));
      if (proven === undefined) throw unproven();
      assertUnreadable(context.unredactedView, found);
      if (proven.event === 'ping') return sendJson(reply, 200, { job });
      const [delivery, event] = [proven.id, proven.event].map((text) =>
        text?.slice(0, jobLimits.hookLabelCharsMax),
      );
      const command = { kind: 'job.hook', hook, secret, delivery, event, input: payloadOf(body) } as const;
      const { identity = randomId() } = proven;
      const { kind, run } = await startRun(context, request, command, { identity, leftMs });
      if (kind === 'replay' && !isFromGitLab(headers)) throw replayed(run); // W5
      return sendJson(reply, kind === 'started' ? 201 : 200, { job, run });
    },
    { parsers: bufferBody },
  ),
];

/** Signatures cover the exact bytes, of any type. */
function bufferBody(scope: FastifyInstance): void {
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
}

async function startRun(
  { controlPlane, viewOf }: ApiContext,
  request: FastifyRequest,
  command: HookCommand,
  { identity, leftMs }: { readonly identity: string; readonly leftMs: () => number },
): Promise<Outcome> {
  const { hook } = command;
  const view = viewOf(request.raw);
  const operation = operationFor(view, `hook\n${hook}\n${identity}`);
  const earlier = view.operation(operation);
  if (earlier !== undefined) return { kind: 'replay', run: earlier.object?.name };
  accepted((await controlPlane.dryRun(command, leftMs())).result);
  // The random digest lets apply distinguish this request from a replay that reaches another peer at the same time.
  const origin = {
    ...originOf(request),
    actor: `hook/${hook}`,
    operation,
    bodyDigest: randomId(),
    since: undefined,
  };
  const { result } = await controlPlane.propose(command, origin, leftMs());
  if (result.kind === 'refused' && result.code === 'IDEMPOTENCY_MISMATCH')
    return { kind: 'replay', run: undefined };
  const created = accepted(result);
  assert(created.kind === 'object', 'a hook answers with its run');
  return { kind: 'started', run: created.object.metadata.name };
}

/** Returns the operation that started the run of this delivery, or else an unused id (W1). */
function operationFor(view: View, identity: string): string {
  for (let id = hash128(identity); ; id = hash128(id)) {
    const earlier = view.operation(id);
    if (earlier === undefined || earlier.code === 'OK') return id; // otherwise W2
  }
}

function readSecret(view: View, openSecret: PeerHost['openSecret'], name: string): string {
  if (view.security.secret(name) === undefined) return view.settings.get(name)?.spec.data ?? '';
  const text = openSecret(webhookUse(name));
  if (text === undefined)
    throw new OrionError('BUSY', 'This peer does not have the keys of the cluster yet.');
  return text;
}

/** Every developer can read a setting, and so could give input to a privileged job. */
function assertUnreadable(
  view: View,
  { job, secret }: { readonly job: string; readonly secret: string },
): void {
  if (view.security.secret(secret) !== undefined) return;
  const privilege = Privileges.in(view).of(view.table('job').get(job));
  if (privilege === undefined) return;
  const message = `The job "${job}" ${renderReason(privilege)}, so its webhook needs a secret, not a setting. Store a new value with \`orion secret set ${secret}\`.`;
  throw new OrionError('FORBIDDEN', message);
}

const unproven = (): OrionError =>
  new OrionError(
    'UNAUTHENTICATED',
    'The request has no valid secret or signature for this webhook. Send `Authorization: Bearer SECRET`, or enter the same secret at GitHub, GitLab or Gitea.',
  );

const replayed = (run: string | undefined): OrionError =>
  new OrionError(
    'CONFLICT',
    `This delivery was received before${run === undefined ? '' : `, and started the run ${run}`}.`,
  );
