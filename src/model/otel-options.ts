// The setting `orion-otel`: where the cluster exports logs, metrics and traces.

import { z } from 'zod';
import { isOrionError } from '../lib/errors.ts';
import { hash128 } from '../lib/hash.ts';
import { limits } from '../lib/limits.ts';
import { rememberLast } from '../lib/remember-last.ts';
import { parseYamlSetting } from './documents/yaml-setting.ts';
import { nameSchema } from './name-schema.ts';
import type { Setting } from './objects.ts';
import { inheritedAnnotation } from './security/privileges.ts';

export const otelSetting = 'orion-otel';

const endpointCharsMax = 2_000;
const excludedMax = 256;

const endpointSchema = z
  .url({
    protocol: /^https?$/,
    abort: true,
    error: 'write the URL of an OTLP/HTTP receiver, such as http://collector.lan:4318',
  })
  .max(endpointCharsMax)
  .transform((text) => new URL(text))
  .refine(
    (url) => url.username + url.password + url.search + url.hash === '',
    'remove the user name, password, query or fragment; credentials belong in `secret`',
  )
  .refine(
    (url) => !/\/v1\/(logs|metrics|traces)\/*$/.test(url.pathname),
    'write the base URL; orion appends /v1/logs, /v1/metrics and /v1/traces',
  )
  .transform((url) => url.origin + url.pathname.replace(/\/+$/, ''));

const percentRule = 'write a number from 0 to 100';

const optionsSchema = z.strictObject(
  {
    endpoint: endpointSchema,
    /** Holds a token or headers (src/platform/otlp/receiver.ts). */
    secret: nameSchema.optional(),
    /** PEM of the CAs that signed the certificate of `endpoint`, if the system does not trust them. */
    ca: z
      .string()
      .regex(/-----BEGIN CERTIFICATE-----/, 'write a certificate in PEM, below `ca: |`')
      .max(limits.certificateTextMax)
      .optional(),
    logs: z.boolean().default(true),
    metrics: z.boolean().default(true),
    /** `percent` samples requests. Deployments are not sampled. */
    traces: z
      .union(
        [z.literal(false), z.strictObject({ percent: z.number().min(0, percentRule).max(100, percentRule) })],
        { error: 'write the share of requests to trace, such as { percent: 10 }, or false' },
      )
      .default({ percent: 0 }),
    /** Services and jobs whose logs and requests are not exported. */
    exclude: z.array(nameSchema).max(excludedMax).default([]),
  },
  { error: 'write options, such as endpoint: http://collector.lan:4318' },
);

export type OtelOptions = z.infer<typeof optionsSchema>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseOtelOptions = (text: string): OtelOptions =>
  parseYamlSetting(otelSetting, optionsSchema, text);

/** Undefined also for a setting from before level 3 that is invalid, or that a developer may have written. */
export const otelOptionsOf = rememberLast((setting: Setting | undefined): OtelOptions | undefined => {
  if (setting === undefined || inheritedAnnotation in setting.metadata.annotations) return undefined;
  try {
    return parseOtelOptions(setting.spec.data);
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
});

/** Every peer and client derives the same id. */
export const deploymentTraceId = (serviceUid: string, revision: number): string =>
  hash128(`deployment ${serviceUid} ${revision}`);
