// The kind Channel: a destination for alerts, or for the heartbeat.
//
// C1. Only `admin` changes a channel or its secrets: peers send secrets to its URL, from inside their network.
// C2. Rows hold references to secrets, never their values. A secret that a channel uses cannot be deleted.

import { z } from 'zod';
import { severitySchema } from '../../model/alerts/rule-schema.ts';
import { channelTypes, isWebUrl, secretsIn } from '../../model/channels.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { objectHead, timestampSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import { malformedReference, partsOf } from '../../model/services/reference-parts.ts';
import { channelLimits } from './limits.ts';

const lineSchema = z
  .string()
  .min(1)
  .max(channelLimits.valueCharsMax)
  .refine((text) => !/[\p{Cc}\p{Cs}]/u.test(text), 'must be one line without control characters');

const withSecrets = lineSchema.superRefine((text, context) => {
  const message = partsOf(text, true).some(({ kind }) => kind === 'setting')
    ? 'a channel cannot use settings: write the value, or ${secrets.NAME}'
    : malformedReference(text);
  if (message !== undefined) context.addIssue({ code: 'custom', message });
});

const urlSchema = withSecrets.refine(
  (text) => secretsIn(text).length > 0 || isWebUrl(text),
  'must be an http:// or https:// URL, or ${secrets.NAME}',
);

const addressSchema = withSecrets.refine((text) => /\S@\S/.test(text), 'must be an email address');

const emailSchema = z
  .strictObject({
    host: lineSchema.regex(/^[\w.:-]+$/, 'must be a host name or an IP address').describe('The SMTP server.'),
    port: z.int().min(1).max(65_535).optional().describe('Default: 587, 465 or 25, depending on `tls`.'),
    tls: z.enum(['starttls', 'implicit', 'off']).optional().describe('Default: starttls.'),
    user: withSecrets.optional().describe('The login name.'),
    password: withSecrets.optional().describe('Usually `${secrets.NAME}`.'),
    from: addressSchema.describe('The sender.'),
    to: z
      .array(addressSchema, 'must be a list, such as [me@example.org]')
      .min(1)
      .max(channelLimits.recipientsMax)
      .describe('The recipients.'),
  })
  .refine(
    ({ user, password }) => (user === undefined) === (password === undefined),
    'give both user and password, or neither',
  );

const specSchema = z.strictObject({
  ntfy: urlSchema.optional().describe('URL of an ntfy topic.'),
  gotify: urlSchema
    .optional()
    .describe('`https://HOST/message?token=TOKEN`, with the token of a Gotify app.'),
  webhook: urlSchema.optional().describe('URL that receives each alert as JSON.'),
  slack: urlSchema.optional().describe('URL of an incoming webhook of Slack.'),
  discord: urlSchema.optional().describe('URL of a webhook of Discord.'),
  telegram: urlSchema.optional().describe('`https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT`.'),
  email: emailSchema.optional().describe('An SMTP server and the recipients.'),
  alertmanager: urlSchema.optional().describe('Base URL of a Prometheus Alertmanager.'),
  heartbeat: urlSchema.optional().describe('URL that the leader requests regularly. It gets no alerts.'),
  everySeconds: z
    .int()
    .min(2)
    .max(86_400)
    .optional()
    .describe(`Interval of a heartbeat. Default: ${channelLimits.heartbeatSeconds}.`),
  minSeverity: severitySchema.optional().describe('Less severe alerts are not sent. Default: all are sent.'),
  headers: z
    .record(z.string().regex(/^[A-Za-z][\w-]{0,63}$/), withSecrets)
    .refine(
      (headers) => Object.keys(headers).length <= channelLimits.headersMax,
      `at most ${channelLimits.headersMax} headers`,
    )
    .optional()
    .describe('Additional HTTP headers, such as Authorization.'),
});

const entrySchema = z
  .strictObject({ name: nameSchema.describe('Name of the channel in the cluster.'), ...specSchema.shape })
  .superRefine((entry, context) => {
    const refuse = (path: string[], message: string): void =>
      context.addIssue({ code: 'custom', path, message });
    const [type, ...others] = channelTypes.filter((one) => entry[one] !== undefined);
    if (type === undefined || others.length > 0)
      return refuse([], `give exactly one of ${channelTypes.join(', ')}`);
    const applies = {
      everySeconds: type === 'heartbeat',
      minSeverity: type !== 'heartbeat',
      headers: type !== 'email',
    };
    for (const [field, isAllowed] of Object.entries(applies))
      if (field in entry && !isAllowed) refuse([field], `does not apply to ${type}: remove it`);
  });

const channelSchema = z.strictObject({
  ...objectHead('Channel', '`owner` is the manifest that created it.'),
  spec: specSchema.describe('The destination. References to secrets are not filled in.'),
  status: z
    .strictObject({
      failure: z
        .strictObject({
          message: z.string().describe('The reason.'),
          since: timestampSchema.describe('When the channel began to fail.'),
        })
        .optional()
        .describe('Present while deliveries fail.'),
    })
    .describe('Whether deliveries succeed.'),
});

const channelsSchema = namedList(entrySchema, channelLimits.channelsMax).describe(
  'Destinations for alerts. Changing one needs the role admin.',
);

export type ChannelCommand =
  | ({ readonly kind: 'channel.delete'; readonly name: string } & Preconditions)
  /** Sets `status.failure`, or clears it if `error` is absent. */
  | (Fenced & {
      readonly kind: 'channel.report';
      readonly name: string;
      readonly resourceVersion: string;
      readonly error?: string;
    });

export const channelModel = {
  commands: commandSet<ChannelCommand>({ 'channel.delete': true, 'channel.report': true }),
  objects: { Channel: channelSchema },
  sections: { channels: { kind: 'Channel' as const, schema: channelsSchema } },
  refusals: {
    'channel-invalid': () => 'A channel is not valid: fix the listed errors.',
  },
} satisfies FeatureModel;
