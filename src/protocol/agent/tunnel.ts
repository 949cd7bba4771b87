// A connection from a client to something on a node: a program that runs beside a replica, one of its ports, its files.
// Its messages are frames (tunnel-frames.ts). A side that gets what it does not know ends the tunnel.
//
// T1. The client's first message is text: a `TunnelRequest`. After that, all messages are frames.
// T2. Each hop passes frames on as fast as the next one takes them: nothing is queued without a bound.
// T3. The last frame from the node is `exit` or `error`. A tunnel that ends without it broke off.
// T4. Before a `write`, the node says in one frame of `output` whether `path` is a folder (`folder`), or something new (empty): the tar
//     file has one entry at its top, which lands in that folder, or else beside `path`, and then has the last part of it as its name.

import { z } from 'zod';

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

export type TunnelRequest = z.infer<typeof tunnelRequestSchema>;
export type TerminalSize = z.infer<typeof terminalSizeSchema>;

/** The replica at the other end. */
export interface TunnelTarget {
  readonly assignment: string;
  readonly service: string;
  readonly index: number;
  readonly node: string;
}
