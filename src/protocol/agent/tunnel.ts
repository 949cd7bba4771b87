// A connection from a client to a replica: a command in its environment, one of its ports, or its files.
// Messages are frames (tunnel-frames.ts). Either side closes the tunnel on an unknown message.
//
// T1. The client's first message is text: a `TunnelRequest`. All later messages are frames.
// T2. Each hop applies backpressure, so no queue is unbounded.
// T3. The last frame from the node is `exit` or `error`. A tunnel that closes without one was interrupted.
// T4. Before a `write`, the node reports in one `output` frame whether `path` is a directory (`folder`) or not (empty).
//     The tar file has one top-level entry. It is unpacked into that directory, or else next to `path`, and must then
//     be named like the last part of `path`.
// T5. The export of a volume has no request. `output` is a tar file, and `errorOutput` has the progress as lines of JSON.
// T6. Nor has the upload of a named file. `output` is the number of bytes that the node has, and then `input` is the rest. If a node
//     has the whole file, there is only `exit`.

import { z } from 'zod';
import { volumeIdSchema, volumeMountSchema } from '../../model/services/volume-schema.ts';
import { agentMessage } from './declare.ts';

export const terminalSizeSchema = z.strictObject({
  columns: z.int().min(1).max(10_000),
  rows: z.int().min(1).max(10_000),
});

export const tunnelRequestSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('exec'),
    command: z.array(z.string()).min(1).max(1_024),
    /** Absent: without a terminal; standard output and standard error stay apart. */
    terminal: z.strictObject({ ...terminalSizeSchema.shape, term: z.string().max(64) }).optional(),
  }),
  /** To a port of the replica, by its name or number. */
  z.strictObject({ kind: z.literal('forward'), port: z.string().max(64) }),
  /** A tar file of what is at `path` in the place of the replica. */
  z.strictObject({ kind: z.literal('read'), path: z.string().max(4_096) }),
  /** The client sends a tar file, which is unpacked at `path`. */
  z.strictObject({ kind: z.literal('write'), path: z.string().max(4_096) }),
]);

/** Where a service has its files while no replica runs. */
const storageSchema = z.strictObject({
  /** Its working directory. */
  path: z.string(),
  mounts: z.array(volumeMountSchema.extend({ id: volumeIdSchema, epoch: z.int() })),
});

/** The agent opens a tunnel with this id (`tunnelHeader`), and does what the client asks for. */
export const tunnelOrder = agentMessage({
  type: 'tunnel',
  body: {
    id: z.string().max(64),
    assignmentId: z.string(),
    request: tunnelRequestSchema,
    storage: storageSchema.optional(),
  },
});

export type TunnelRequest = z.infer<typeof tunnelRequestSchema>;
export type Storage = z.infer<typeof storageSchema>;
export type TerminalSize = z.infer<typeof terminalSizeSchema>;

/** The replica at the other end. */
export interface TunnelTarget {
  /** Undefined: none runs, so only the files in `storage` can be reached. */
  readonly assignment: string | undefined;
  readonly storage: Storage | undefined;
  readonly service: string;
  readonly index: number;
  readonly node: string;
}
