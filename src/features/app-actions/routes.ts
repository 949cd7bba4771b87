// `POST /api/apps/NAME/stop`, `/start`, `/restart`, `/undo` and `/protect`, and `DELETE /api/apps/NAME`.

import type { FastifyReply } from 'fastify';
import { appNamed } from '../../model/apps.ts';
import { planUndo } from '../../model/services/undo-plan.ts';
import type { ApplyResponse } from '../../protocol/api/api.ts';
import type { BodyName } from '../../protocol/api/request-bodies.ts';
import { sendJson } from '../../server/api/context.ts';
import { type BodyOf, type Call, handle, type Handler } from '../../server/api/handle.ts';
import { idleRoutes, responseOf } from '../../server/api/resources/apply.ts';
import {
  idempotencyKey,
  jsonResponse,
  type NamedRoute,
  type Spec,
  submitting,
} from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { assertDataFits } from '../../server/state/undo-choice.ts';
import type { AppCommand } from './schema.ts';
import { assertLastChange, undoWarnings } from './undo-gaps.ts';

const common = {
  access: 'developer',
  linked: true,
  tag: 'apps',
  headers: [idempotencyKey],
  responses: { 202: jsonResponse('ApplyAnswer', 'the change is committed for all members') },
} as const;

const action = <Body extends BodyName>(
  verb: string,
  schema: Body,
  about: Pick<NamedRoute, 'summary' | 'description'> & Partial<Pick<NamedRoute, 'errors'>>,
): NamedRoute<Body> => ({
  ...common,
  method: 'post',
  path: `/api/apps/{name}/${verb}`,
  body: { schema, required: false },
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
  ...about,
});

export const appActionSpec = {
  stop: action('stop', 'AppStopBody', {
    summary: 'Stop all services and jobs of an app',
    description: 'Until it is started, its jobs run only on request.',
  }),
  start: action('start', 'StartBody', { summary: 'Start the stopped services and jobs of an app' }),
  restart: action('restart', 'RestartBody', {
    summary: 'Restart the services of an app',
    description: 'Skips stopped services, and completed ones unless their image is pulled.',
  }),
  undo: action('undo', 'UndoBody', {
    summary: 'Undo the last change of an app',
    description:
      'Only the services that it changed go back. `revision` is the `index` of a revision of any service: all return to what they ran then. `warnings` names what stays.',
    errors: ['NOT_FOUND', 'INVALID', 'CHOICE_REQUIRED', ...submitting],
  }),
  protect: action('protect', 'ProtectBody', {
    summary: 'Let the volumes of an app fail over by themselves',
    description:
      'Sets `failover: auto` for its own volumes that have copies and no such setting. Later starts of a Compose app keep it. It converts no data.',
  }),
  delete: {
    ...common,
    method: 'delete',
    path: '/api/apps/{name}',
    summary: 'Delete an app, and keep its data',
    description:
      'Deletes its services, jobs, routes, alert rules, channels and pasted Compose file, and pauses the repository that deploys it. Volumes, secrets, settings and backup targets stay.',
    errors: ['NOT_FOUND', ...submitting],
  },
} as const satisfies Spec;

export const appActionRoutes: readonly Handler[] = [
  ...(['start', 'protect'] as const).map((verb) =>
    handle(appActionSpec[verb], async (call) => {
      await call.readFields();
      return run(call, { kind: `app.${verb}`, name: call.params.name });
    }),
  ),

  handle(appActionSpec.stop, async (call) => {
    const { eject, ejecting } = await call.readBody();
    return run(call, {
      kind: 'app.stop',
      name: call.params.name,
      ...(eject === true && { eject }),
      ...(ejecting === true && { ejecting }),
    });
  }),

  handle(appActionSpec.restart, async (call) => {
    const { pull } = await call.readBody();
    return run(call, { kind: 'app.restart', name: call.params.name, ...(pull === true && { pull }) });
  }),

  handle(appActionSpec.undo, async (call) => {
    const { name } = call.params;
    const { keepData = false, ...wanted } = await call.readBody();
    const warnings = await checkUndo(call, { name, keepData, ...wanted });
    return run(call, { kind: 'app.undo', name, ...wanted }, () => warnings);
  }),

  handle(appActionSpec.delete, (call) =>
    run(call, { kind: 'app.delete', name: call.params.name }, (response) => idleRoutes(call.view, response)),
  ),
];

type AppCall = Pick<Call, 'context' | 'request' | 'reply' | 'readView' | 'readPreconditions'>;

async function run(
  { context, request, reply, readPreconditions }: AppCall,
  command: AppCommand,
  warningsOf: (response: ApplyResponse) => readonly string[] = () => [],
): Promise<FastifyReply> {
  readPreconditions(); // Refuses them: an app has no version.
  const response = responseOf('accepted', await submit(context, request, command));
  const warnings = warningsOf(response);
  return sendJson(reply, 202, warnings.length === 0 ? response : { ...response, warnings });
}

/** Returns the warnings of an undo. Apply responds to a repeated request, and refuses one that has no plan. */
async function checkUndo(
  { request, readView }: AppCall,
  { name, revision, keepData }: { readonly name: string } & BodyOf<'UndoBody'>,
): Promise<readonly string[]> {
  const { operation } = originOf(request);
  const view = await readView();
  const app = appNamed(name, [...view.services.values(), ...view.table('job').values()]);
  if (app === undefined || view.operation(operation) !== undefined) return [];
  const plan = planUndo(app, view, revision);
  if (!('targets' in plan)) return [];
  if (revision === undefined) assertLastChange(view, app, plan, keepData === true ? ' --keep-data' : '');
  const subject = `app/${name}${revision === undefined ? '' : ` --to-revision ${revision}`}`;
  if (keepData !== true)
    assertDataFits(rowsOf(view), { app: name, ...plan }, { withData: subject, keepData: subject });
  return undoWarnings(view, app, plan);
}
