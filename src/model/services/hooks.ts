// Hooks of a service: what runs before a replica starts, after a deployment, and when a rollout has failed.
//
// H1. `afterDeploy` and `onFailure` run at most once for each revision. Apply notes a run in the status of the service (state/apply/hooks.ts),
//     the leader gives it to one replica (src/server/control/services/hooks.ts), and the agent of that replica notes it before it starts it.
// H2. `beforeStart` belongs to a replica: its agent runs it before the first start of the process.
//
// A stored action holds only what differs from `hookDefaults`.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { modelLimits } from '../limits.ts';

const requestSchema = z.strictObject({
  url: z.string().describe('URL of the request, http or https.'),
  method: z.enum(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE']).optional().describe('POST if absent.'),
  headers: z
    .record(z.string().regex(/^[A-Za-z0-9-]{1,64}$/, 'not the name of a header'), z.string().max(4_096))
    .optional()
    .describe('Headers of the request.'),
  body: z.string().optional().describe('Absent: JSON that describes the event.'),
});

export const hookActionSchema = z.strictObject({
  command: z
    .array(z.string())
    .min(1)
    .optional()
    .describe(
      'Program and arguments, run in the directory and environment of the replica. Exit code 0 passes.',
    ),
  http: requestSchema
    .optional()
    .describe('A request. It passes with a status from 200 to 299. `${NAME}` stands for a variable.'),
  timeoutSeconds: z
    .number()
    .min(0.1)
    .max(86_400)
    .optional()
    .describe('Timeout of one attempt; 60 if absent.'),
  retries: z.int().min(0).max(100).optional().describe('Retries after a failure; 0 if absent.'),
});

const actions = z.array(hookActionSchema).min(1).max(modelLimits.hookActionsMax);

export const hooksSchema = z.strictObject({
  beforeStart: actions
    .optional()
    .describe('On the node, before each new replica starts. If it fails, the replica does not start.'),
  afterDeploy: actions.optional().describe('Once for each revision whose rollout is complete.'),
  onFailure: actions
    .optional()
    .describe('Once for each rollout that failed; the variable ORION_REASON says why.'),
});

export const hookDefaults = { timeoutSeconds: 60, retries: 0 } as const;

export const methodDefault = 'POST';

/** A run of `afterDeploy` or `onFailure` whose result is not known yet. */
export const hookRunSchema = z.strictObject({
  id: z.string().describe('Derived from the service, its revision and the hook.'),
  hook: z.enum(['afterDeploy', 'onFailure']).describe('Which hook.'),
  revision: z.int().min(1).describe('Revision whose rollout was complete, or has failed.'),
  reason: z.string().optional().describe('Why the rollout failed.'),
  actions: actions.describe('What it runs, one after the other.'),
  node: z.string().optional().describe('Where it runs. Absent: it waits for a replica that can run it.'),
  assignment: z.string().optional().describe('The replica in whose environment it runs.'),
  isUnknown: z
    .literal(true)
    .optional()
    .describe('Its node was down: its result is reported if the node returns, but it is not started again.'),
});

/** How a run ended. */
export const hookEndSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('ended'),
    hasPassed: z.boolean(),
    /** The result of each action, such as `sh exited with code 0`. */
    words: z.string().max(limits.hookReportChars),
    /** Its last lines of output. Empty if there are none. */
    output: z.string().max(limits.hookReportChars),
    seconds: z.number().min(0),
  }),
  /** The replica was gone already: another one may run it. */
  z.strictObject({ kind: z.literal('notStarted') }),
  /** It was started, but its result is unknown. */
  z.strictObject({ kind: z.literal('unknown'), words: z.string().max(limits.hookReportChars) }),
]);

export type HookAction = z.infer<typeof hookActionSchema>;
export type HookRequest = z.infer<typeof requestSchema>;
export type Hooks = z.infer<typeof hooksSchema>;
export type HookName = keyof Hooks;
export type HookRun = z.infer<typeof hookRunSchema>;
export type HookEnd = z.infer<typeof hookEndSchema>;

export const hookNames = Object.keys(hooksSchema.shape) as readonly HookName[];
