// Orders that read, write and restore single files of a volume. The agent opens a tunnel for each (tunnel.ts), whose other end is the leader.
//
//   list       `output` is a page of the directory, as JSON
//   download   `output` is the size of the file on one line, and then its content
//   tar        `output` is a directory as a tar file; needs `level6`
//   send       `output` is all that is at the path (agent/volumes/files/parcel.ts)
//   restore    `input` is the output of a `send`, and `output` is the result, as JSON
//   upload     `input` is the content of a file, and `output` is as for `restore`; needs `level6`
//
// An empty `output` frame means success. The text of an `error` frame may begin with an error code and a colon.

import { z } from 'zod';
import { volumeIdSchema } from '../../model/services/volume-schema.ts';
import { pathCharsMax } from '../../model/volumes/file-names.ts';
import { uploadSchema } from '../../model/volumes/files-schema.ts';
import { generationSchema } from '../../model/volumes/status-schema.ts';
import { repositorySchema } from './backup-orders.ts';
import { agentMessage } from './declare.ts';

const filesRequestSchema = z.strictObject({
  action: z.enum(['list', 'download', 'tar', 'send', 'restore', 'upload']),
  volume: volumeIdSchema,
  data: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('live'), epoch: z.int() }),
    z.strictObject({ kind: z.literal('kept'), id: z.string() }),
    z.strictObject({ kind: z.literal('copy'), generation: generationSchema.omit({ time: true }) }),
    z.strictObject({ kind: z.literal('backup'), repository: repositorySchema, snapshot: z.string() }),
  ]),
  path: z.string().max(pathCharsMax),
  after: z.string().optional(),
  upload: uploadSchema.optional(),
});

export const volumeFilesOrder = agentMessage({
  type: 'volumes.files',
  body: { id: z.string().max(64), request: filesRequestSchema },
});

export type FilesRequest = z.infer<typeof filesRequestSchema>;
