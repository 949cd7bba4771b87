// Services: read, scaled, undone, restarted, stopped, started, moved and unbound here; written by `POST /api/apply`.

import { limits } from '../../../lib/limits.ts';
import { type RolloutAction, rolloutActions } from '../../../model/command.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { isGood } from '../../../model/services/revert.ts';
import { undoTarget } from '../../../model/services/undo-target.ts';
import type { RevisionView } from '../../../protocol/api/api.ts';
import { rowsOf } from '../../state/rows.ts';
import { assertServiceDataFits } from '../../state/undo-choice.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { invalid, parseWholeNumber } from '../request.ts';
import { serviceSpec } from '../spec/objects.ts';
import { originOf } from '../submit.ts';
import { sendItems } from './list-text.ts';
import { findObject } from './reading.ts';
import { handleUpdate } from './writing.ts';

export const serviceRoutes: readonly Handler[] = [
  handle(serviceSpec.revisions, async ({ context, reply, params: { name }, readView }) => {
    const view = await readView();
    findObject(view, 'Service', name);
    const items = view.revisionsOf(name).map(revisionView).toReversed();
    return sendItems({ context, reply }, items, { resourceVersion: String(view.appliedIndex) });
  }),

  handleUpdate(serviceSpec.undo, async (call) => {
    const { revision, keepData = false } = await call.readFields();
    if (typeof keepData !== 'boolean')
      throw invalid([{ path: 'keepData', message: 'must be true or false' }]);
    const command = { kind: 'service.undo', name: call.params.name, ...parseRevision(revision) } as const;
    if (!keepData) await checkReturn(call, (revisions) => undoTarget(revisions, command.revision));
    return command;
  }),

  handleUpdate(serviceSpec.restart, async ({ params: { name }, readFields }) => {
    const { pull = false } = await readFields();
    if (typeof pull !== 'boolean') throw invalid([{ path: 'pull', message: 'must be true or false' }]);
    return { kind: 'service.restart', name, ...(pull && { pull }) };
  }),

  ...(['stop', 'start'] as const).map((action) =>
    handleUpdate(serviceSpec[action], async ({ params: { name }, readFields }) => {
      await readFields();
      return { kind: `service.${action}`, name };
    }),
  ),

  handleUpdate(serviceSpec.rollout, async (call) => {
    const action = parseAction((await call.readFields()).action);
    if (action === 'abort')
      await checkReturn(call, (revisions, { spec }) =>
        spec.rollout?.onFailure === 'revert' ? undefined : revisions.findLast(isGood),
      );
    return { kind: 'service.rollout', name: call.params.name, action };
  }),

  handleUpdate(serviceSpec.scale, async ({ params: { name }, readFields }) => {
    const replicas = parseWholeNumber('replicas', (await readFields()).replicas, 0, limits.replicasMax);
    return { kind: 'service.scale', name, replicas };
  }),

  handleUpdate(serviceSpec.unbind, async ({ params, readBody }) => ({
    kind: 'service.unbind',
    name: params.name,
    ...(await readBody()),
  })),

  handleUpdate(serviceSpec.move, async ({ params, readBody }) => ({
    kind: 'service.move',
    name: params.name,
    ...(await readBody()),
  })),
];

/** Throws CHOICE_REQUIRED. Apply responds to a repeated request, and refuses one that has no target. */
async function checkReturn(
  { request, params: { name }, readView }: Pick<Call<'{name}'>, 'request' | 'params' | 'readView'>,
  targetOf: (revisions: readonly RevisionRow[], service: Service) => RevisionRow | undefined,
): Promise<void> {
  const view = await readView();
  const service = view.services.get(name);
  if (service === undefined || view.operation(originOf(request).operation) !== undefined) return;
  const target = targetOf(view.revisionsOf(name), service);
  if (target !== undefined) assertServiceDataFits(rowsOf(view), service, target);
}

function parseAction(value: unknown): RolloutAction {
  const action = rolloutActions.find((one) => one === value);
  if (action !== undefined) return action;
  throw invalid([{ path: 'action', message: `one of ${rolloutActions.join(', ')}` }]);
}

function revisionView(row: RevisionRow): RevisionView {
  const {
    kind: _kind,
    service: _service,
    serviceUid: _uid,
    isFailureTold: _isTold,
    level: _level,
    pullsImage: _pulls,
    followsTag: _followsTag,
    pushed: _pushed,
    overridesImageSignal: _overrides,
    kept: _kept,
    followed: _followed,
    laterWriters: _writers,
    hasLaterImage: _hasLaterImage,
    hasEnded: _hasEnded,
    isUntried: _isUntried,
    updatedFrom: _updatedFrom,
    updatedVia: _updatedVia,
    keptAt: _keptAt,
    keptOn: _keptOn,
    hasFailedUpdate: _hasFailedUpdate,
    hasOtherData: _hasOtherData,
    image,
    ...view
  } = row;
  return image === undefined ? view : { ...view, image: { id: image.id, digests: image.digests } };
}

function parseRevision(value: unknown): { readonly revision?: number } {
  if (value === undefined) return {};
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 1) return { revision: value };
  throw invalid([{ path: 'revision', message: 'must be a whole number from 1' }]);
}
