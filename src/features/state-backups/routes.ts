// The routes that begin a backup of the state, and that download one.

import { handle, type Handler } from '../../server/api/handle.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { downloadRoute, handleDownload } from './download.ts';
import { beginCommand } from './schedule.ts';

export const stateBackupSpec = {
  begin: {
    method: 'post',
    path: '/api/backups',
    access: 'admin',
    tag: 'backups',
    summary: 'Back up the state now',
    description: 'To each voter and each backup target. It has ended when `status.state` is not `running`.',
    headers: [idempotencyKey],
    responses: { 201: objectResponse('Backup', 'the backup has begun') },
    errors: [...submitting],
  },
  download: downloadRoute,
} as const satisfies Spec;

export const stateBackupRoutes = (): readonly Handler[] => [
  handleDownload(),

  handle(stateBackupSpec.begin, async ({ context, write }) => {
    const { controlPlane, unredactedView: view } = context;
    await controlPlane.readBarrier();
    return write(beginCommand({ view, cluster: () => controlPlane.cluster() }, 'manual'));
  }),
];
