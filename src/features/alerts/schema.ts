// The kinds Alert and Silence.
//
// An alert is a rule of a manifest, or built in. It has an incident for each subject with a problem, such as a node. An incident stays
// until the channels have its resolution. The row of a built-in alert or a deleted rule exists only while it has incidents.

import { z } from 'zod';
import { ruleSchema, rulesSchema, severitySchema } from '../../model/alerts/rule-schema.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { textSchema } from '../../model/manifest/values.ts';
import { objectHead, timestampSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import { alertLimits } from './limits.ts';

const sentStateSchema = z.enum(['firing', 'explained', 'resolved']);

const incidentSchema = z.strictObject({
  id: z.string().describe('Unique, and the same in all its messages.'),
  subject: z.string().describe('Name of the node, service or other object. Empty for an outside check.'),
  isNotice: z
    .literal(true)
    .optional()
    .describe('It reports something that has happened, so no resolution is sent.'),
  state: z
    .enum(['pending', 'firing', 'resolved'])
    .describe('pending: it has not lasted long enough to fire.'),
  severity: severitySchema.describe('How urgent it is.'),
  summary: z.string().describe('The problem. The leader keeps it current while the incident fires.'),
  explanation: z.string().optional().describe('Written by a model, for a rule with `explain`.'),
  affected: z
    .array(z.string())
    .optional()
    .describe(
      'Objects that failed with a machine and have not recovered, as KIND/NAME. They get no incidents of their own.',
    ),
  node: z.string().optional().describe('The node whose drain silences it.'),
  since: timestampSchema.describe('When the problem began.'),
  resolvedAt: timestampSchema.optional().describe('When it was resolved.'),
  silenced: z.literal(true).optional().describe('A silence or a drain holds back its message.'),
  sent: z
    .record(z.string(), sentStateSchema)
    .optional()
    .describe('The last message that each channel accepted.'),
});

const alertSchema = z.strictObject({
  ...objectHead('Alert', '`owner` is the manifest with its rule.'),
  spec: ruleSchema.describe('Its rule. Empty for a built-in alert, and after the rule was deleted.'),
  status: z
    .strictObject({
      state: z
        .enum(['ok', 'pending', 'firing', 'silenced', 'unknown'])
        .describe('That of its most urgent incident. Without one: unknown if data is missing, otherwise ok.'),
      noData: z.string().optional().describe('Why the rule cannot be evaluated.'),
      incidents: z.array(incidentSchema).describe('One for each subject with a problem, oldest first.'),
    })
    .describe('The result of its evaluation.'),
});

const silenceShape = {
  alert: nameSchema.describe('Name of the alert, which need not exist yet.'),
  subject: z
    .string()
    .regex(/^\w[\w.-]{0,127}$/, 'expected the name of a node, service or other object')
    .optional()
    .describe('Limits it to this node, service or other object. Default: all subjects.'),
  comment: textSchema.max(200).optional().describe('The reason, for other users.'),
};

const silenceBodySchema = z.strictObject({
  ...silenceShape,
  forSeconds: z.int().min(1).max(alertLimits.silenceSecondsMax).describe('How long it lasts.'),
});

const silenceSchema = z.strictObject({
  ...objectHead('Silence', '`name` is ALERT or ALERT.SUBJECT.'),
  spec: z
    .strictObject({
      ...silenceShape,
      until: timestampSchema.describe('When the leader deletes it.'),
      createdBy: z.string().describe('The token that set it.'),
    })
    .describe('The incidents whose messages it holds back.'),
  status: z.strictObject({}).describe('Always empty.'),
});

export type Alert = z.infer<typeof alertSchema>;
export type Incident = z.infer<typeof incidentSchema>;
export type SentState = z.infer<typeof sentStateSchema>;
export type Silence = z.infer<typeof silenceSchema>;
export type SilenceBody = z.infer<typeof silenceBodySchema>;

/** The fields that the leader's evaluation decides. Apply adds the others. */
export type OpenIncident = Omit<Incident, 'id' | 'resolvedAt' | 'silenced' | 'sent' | 'explanation'>;

export interface AlertUpdate {
  readonly name: string;
  /** The rule that was evaluated. The update is skipped if it has changed. */
  readonly spec: Alert['spec'];
  /** Pending and firing incidents. Those that it omits have ended. */
  readonly open: readonly OpenIncident[];
  readonly noData?: string;
}

export type AlertCommand =
  | ({ readonly kind: 'alert.delete'; readonly name: string } & Preconditions)
  | (Fenced & { readonly kind: 'alert.update'; readonly updates: readonly AlertUpdate[] })
  /** Records the messages that a channel has accepted. */
  | (Fenced & {
      readonly kind: 'alert.sent';
      readonly channel: string;
      readonly messages: readonly {
        readonly alert: string;
        readonly id: string;
        readonly state: SentState;
      }[];
    })
  | (Fenced & {
      readonly kind: 'alert.explain';
      readonly alert: string;
      readonly id: string;
      readonly explanation: string;
    })
  /** Deletes the silences and undelivered resolutions whose time is up. */
  | (Fenced & { readonly kind: 'alert.expire' })
  | ({ readonly kind: 'silence.put'; readonly silence: SilenceBody } & Preconditions)
  | ({ readonly kind: 'silence.delete'; readonly name: string } & Preconditions);

export const alertModel = {
  commands: commandSet<AlertCommand>({
    'alert.delete': true,
    'alert.update': true,
    'alert.sent': true,
    'alert.explain': true,
    'alert.expire': true,
    'silence.put': true,
    'silence.delete': true,
  }),
  objects: { Alert: alertSchema, Silence: silenceSchema },
  bodies: { SilenceBody: silenceBodySchema },
  sections: { alerts: { kind: 'Alert' as const, schema: rulesSchema } },
  refusals: {
    'alert-name-taken': () => 'The name of an alert is taken: rename it.',
    'alert-built-in': (name: string) =>
      `The alert "${name}" is built in: silence it with \`orion silence ${name} --for 2h\`.`,
    'too-many-silences': (max: number) => `A cluster has at most ${max} silences: delete one first.`,
  },
} satisfies FeatureModel;
