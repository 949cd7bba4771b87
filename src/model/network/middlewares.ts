// The setting `orion-middlewares`: options of routes under a name, such as `auth@file`, to which Traefik's labels refer. An entry
// point has the name `NAME@entrypoint`.

import { z } from 'zod';
import { parseYamlSetting } from '../documents/yaml-setting.ts';
import { manifestRouteSchema } from '../manifest/route-schema.ts';
import { middlewaresSetting } from './setting-names.ts';

const { allow, auth, forwardAuth, headers, requestHeaders, compress, bodyMax, timeoutSeconds } =
  manifestRouteSchema.shape;

const optionsSchema = z.strictObject(
  {
    allow: allow.refine((all) => all?.length !== 0, 'list an address, or remove allow to admit everyone'),
    auth,
    forwardAuth,
    headers,
    requestHeaders,
    compress,
    bodyMax,
    timeoutSeconds,
    tls: z.literal('auto').optional(),
  },
  {
    error: ({ code }) =>
      code === 'invalid_type' ? 'write options such as { allow: [10.0.0.0/8] }, or {} for none' : undefined,
  },
);

const middlewaresSchema = z.record(
  z.string().regex(/^[^\s,@]+@[\w-]+$/, 'write the name with its provider, such as auth@file'),
  optionsSchema,
  {
    error: ({ code }) =>
      code === 'invalid_type' ? 'write names with options, such as lan@file: {}' : undefined,
  },
);

export const entryPointKey = (name: string): string => `${name.toLowerCase()}@entrypoint`;

/** Stands for the entry points of a router that names none. */
export const defaultEntryPoint = 'default';

export type Middlewares = z.infer<typeof middlewaresSchema>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseMiddlewares = (text: string): Middlewares =>
  parseYamlSetting(middlewaresSetting, middlewaresSchema, text);
