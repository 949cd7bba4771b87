// The route of `orion cluster recovery-sheet` and of the dashboard's download.
// It returns secrets only once the log has recorded who asked.

import { messageOf, OrionError } from '../../lib/errors.ts';
import { sharedAddressIn } from '../../model/network/shared-address.ts';
import { backupUse } from '../../model/security/secret-uses.ts';
import { sheetFingerprint } from '../../model/volumes/recovery-sheet.ts';
import { printSheet } from '../../platform/recovery-sheet/print.ts';
import { callerOf } from '../../server/api/callers.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { idempotencyKey, jsonResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { stateRepositoryName } from '../volume-backups/repositories.ts';
import type { RecoverySheet } from './schema.ts';

export const recoverySheetSpec = {
  print: {
    method: 'post',
    path: '/api/recovery-sheet',
    access: 'admin',
    grantsAccess: true,
    tag: 'backups',
    summary: 'Read what a recovery needs after the loss of all machines',
    description:
      'The secrets of all backup targets are in plain text, and an event of each names the caller.',
    headers: [idempotencyKey],
    responses: { 200: jsonResponse('RecoverySheet', 'the content of the sheet') },
    errors: ['CONFLICT', ...submitting],
  },
} as const satisfies Spec;

export const recoverySheetRoutes = (cluster: string): readonly Handler[] => [
  handle(recoverySheetSpec.print, async ({ context, request, reply, readFields, commit }) => {
    await readFields();
    await context.controlPlane.readBarrier();
    const { unredactedView: view, registrar } = context;
    const stateRepository = stateRepositoryName(view);
    if (stateRepository === undefined)
      throw new OrionError(
        'CONFLICT',
        'An insecure cluster has no backup targets to recover from: secure it with `orion cluster lock`.',
      );
    const open = (secret: string): string => {
      const text = registrar.openSecret(backupUse(secret));
      if (text !== undefined) return text;
      throw new OrionError('CONFLICT', `The secret ${secret} cannot be decrypted: set it again.`);
    };
    const { clusterId } = view;
    const targets = [...view.table('backupTarget').values()];
    const content: RecoverySheet = {
      cluster,
      clusterId,
      stateRepository,
      targets: targets.map(({ metadata: { name }, spec: { repository, password, credentials } }) => ({
        name,
        repository,
        password: open(password),
        ...(credentials !== undefined && { credentials: open(credentials) }),
      })),
    };
    const sheet = withText(content, context);
    const fingerprint = sheetFingerprint({ clusterId, targets, secrets: view.table('secret').values() });
    const by = callerOf(request.raw).name;
    await commit({ kind: 'recoverySheet.print', fingerprint, by });
    return sendJson(reply.header('cache-control', 'no-store'), 200, sheet);
  }),
];

function withText(
  content: RecoverySheet,
  { unredactedView: view, controlPlane, clock }: ApiContext,
): RecoverySheet {
  const holdings = {
    targets: [...view.table('backupTarget').values()],
    backups: [...view.table('backup').values()],
    volumes: [...view.table('volume').values()],
    members: [...view.services.values(), ...view.table('job').values()],
    nodes: [...view.nodes.values()],
    sharedAddress: sharedAddressIn(view)?.spec.address,
  };
  const day = new Date(clock.wallMs()).toISOString().slice(0, 10);
  try {
    return { ...content, ...printSheet(content, { holdings, peers: controlPlane.cluster().peers, day }) };
  } catch (error) {
    throw new OrionError('CONFLICT', `The sheet cannot be printed: ${messageOf(error)}.`);
  }
}
