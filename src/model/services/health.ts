// Health checks: `ready` decides whether a replica gets traffic, `live` whether it is restarted.
//
// A stored check holds only what differs from `checkDefaults`, so spelling out a default in a manifest is not a change.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { portSchema } from '../network/published-port-schema.ts';

const seconds = z.number().min(0.1).max(3_600);

const checkShape = {
  http: z
    .string()
    .regex(/^\/[^\s#]*$/, 'a path that begins with /, as /healthz')
    .optional()
    .describe('Path of a GET request. The check passes with a status from 200 to 399.'),
  tcp: nameSchema.optional().describe('Name of a port. The check passes when the port accepts a connection.'),
  command: z
    .array(z.string())
    .min(1)
    .optional()
    .describe('Program and arguments, run in the environment of the replica. Exit code 0 passes.'),
  message: z
    .string()
    .min(1)
    .max(256)
    .optional()
    .describe('Text that a Node program sends to its parent process once it is ready.'),
  port: z
    .union([nameSchema, portSchema])
    .optional()
    .describe('Name of a port of the service, or a number. For `http`; absent, the first port.'),
  headers: z
    .record(z.string().regex(/^[A-Za-z0-9-]{1,64}$/, 'not the name of a header'), z.string().max(1_024))
    .optional()
    .describe('Headers of the request, for `http`.'),
  everySeconds: seconds.optional().describe('Time between two checks; 5 if absent.'),
  timeoutSeconds: seconds.optional().describe('Timeout of one check; 2 if absent.'),
  failures: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe('Consecutive failures before the result changes; 3 if absent.'),
  successes: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe('Consecutive successes before the result changes; 1 if absent.'),
};

export const checkSchema = z.strictObject(checkShape);

export const checkDefaults = { everySeconds: 5, timeoutSeconds: 2, failures: 3, successes: 1 } as const;

export const healthSchema = z.strictObject({
  ready: checkSchema
    .optional()
    .describe('Whether the replica serves. While it fails, the replica is not in the ready set.'),
  live: checkSchema.optional().describe('Whether the replica works. If it fails, the replica is restarted.'),
  startSeconds: z
    .int()
    .min(1)
    .max(3_600)
    .optional()
    .describe('Time for the first success of each check after a start; 60 if absent.'),
});

export const startSecondsDefault = 60;

export type Check = z.infer<typeof checkSchema>;
export type Health = z.infer<typeof healthSchema>;

/** The four ways to check; a check has exactly one of them. */
export const checkMethods = ['http', 'tcp', 'command', 'message'] as const satisfies readonly (keyof Check)[];
