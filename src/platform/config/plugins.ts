// The schema of [[plugin]] in cluster.toml (docs/guides/plugins.md).
//
// `email.port` follows `tls`: 587 for `starttls`, 465 for `implicit`, and 25 for `off`. The template `json` sends an object
// with `cluster` and `events`. The leader restarts a plugin when one of its settings or secrets changes.

import { z } from 'zod';
import { pluginLimits } from '../../features/plugins/limits.ts';
import { isWebUrl } from '../../model/channels.ts';
import { objectKinds } from '../../model/kinds.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { roles } from '../../model/security/roles.ts';
import { malformedReference, partsOf } from '../../model/services/reference-parts.ts';

/** Text that may contain `${secrets.NAME}` and `${settings.NAME}`. */
const withReferences = z.string().superRefine((text, context) => {
  const message = malformedReference(text);
  if (message !== undefined) context.addIssue({ code: 'custom', message });
});

const hasReferences = (text: string): boolean => partsOf(text, true).some(({ kind }) => kind !== 'text');

const selectorSchema = z.strictObject(
  {
    type: z.enum(['Normal', 'Warning']).optional(),
    reason: z.string().optional(),
    kind: z.enum([...objectKinds, 'Peer']).optional(),
    name: z.string().optional(),
  },
  'a selector is a table, as { type = "Warning" } or { kind = "Node", reason = "NodeDown" }',
);

const repeatSeconds = z.int().min(0).default(600);

const webhookSchema = z.strictObject({
  url: withReferences.refine((url) => hasReferences(url) || isWebUrl(url), 'not an http:// or https:// URL'),
  template: z.enum(['json', 'slack', 'discord', 'text']).default('json'),
  headers: z.record(z.string().regex(/^[\w-]+$/), withReferences).default({}),
  repeatSeconds,
});

const addressSchema = z.string().regex(/^.*\S@\S.*$/, 'not an email address');

const emailSchema = z
  .strictObject({
    host: z.string().min(1),
    port: z.int().min(1).max(65_535).optional(),
    tls: z.enum(['starttls', 'implicit', 'off']).default('starttls'),
    user: withReferences.optional(),
    password: withReferences.optional(),
    from: addressSchema,
    to: z.array(addressSchema, 'a list of addresses, as ["me@example.org"]').min(1),
    repeatSeconds,
  })
  .refine(
    ({ user, password }) => (user === undefined) === (password === undefined),
    'give both user and password, or neither',
  );

const pluginSchema = z
  .strictObject({
    name: nameSchema,
    command: z
      .array(z.string(), 'a list of the program and its arguments, as ["node", "a.mjs"]')
      .min(1)
      .optional(),
    webhook: webhookSchema.optional(),
    email: emailSchema.optional(),
    events: z.array(selectorSchema).optional(),
    env: z.record(z.string().regex(/^\w+$/), withReferences).default({}),
    role: z.enum(roles).optional(),
    acknowledges: z.boolean().optional(),
    scheduling: z.boolean().optional(),
    scoreSeconds: z
      .number()
      .positive()
      .max(pluginLimits.stallMs / 1_000)
      .optional(),
  })
  .superRefine((plugin, context) => {
    const refuse = (path: string[], message: string): void =>
      context.addIssue({ code: 'custom', path, message });
    if ([plugin.command, plugin.webhook, plugin.email].filter(Boolean).length !== 1) {
      return refuse([], 'give exactly one of command, webhook and email');
    }
    for (const key of ['role', 'acknowledges', 'scheduling'] as const) {
      if (plugin.command === undefined && key in plugin)
        refuse([key], 'it applies only to a command; remove it');
    }
    if (plugin.scoreSeconds !== undefined && plugin.scheduling !== true) {
      refuse(['scoreSeconds'], 'it applies only with scheduling = true');
    }
  });

export const pluginsSchema = z
  .array(pluginSchema, 'write [[plugin]], with two brackets')
  .max(pluginLimits.pluginsMax, `at most ${pluginLimits.pluginsMax} plugins`)
  .superRefine((plugins, context) => {
    for (const [at, { name }] of plugins.entries()) {
      const first = plugins.findIndex((one) => one.name === name);
      const message = `${name} is plugin[${first}].name already`;
      if (first < at) context.addIssue({ code: 'custom', path: [at, 'name'], message });
    }
  })
  .default([]);

export type PluginConfig = z.infer<typeof pluginSchema>;
export type EventSelector = z.infer<typeof selectorSchema>;
export type WebhookConfig = z.infer<typeof webhookSchema>;
export type EmailConfig = z.infer<typeof emailSchema>;
