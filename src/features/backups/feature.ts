// Off-site backups of volumes by restic. Agents run it (agent/volumes/backups/).

import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import type { Feature } from '../../server/feature.ts';

export const backupFeature = {
  routes: {
    spec: [
      deletion(
        'BackupTarget',
        {
          summary: 'Delete a backup target',
          description: 'Refused while a volume uses it. Its backups stay where they are.',
        },
        { access: 'admin' },
      ),
    ],
    serve: (app, context) => deleteRoute(app, context, 'BackupTarget', 'backupTarget.delete'),
  },
} satisfies Feature;
