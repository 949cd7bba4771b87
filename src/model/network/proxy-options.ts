// The setting `orion-proxy`: options for the proxies of all nodes.

import { z } from 'zod';
import { parseYamlSetting } from '../documents/yaml-setting.ts';
import { addressRangesSchema } from '../manifest/route-schema.ts';
import { proxySetting } from './setting-names.ts';

const optionsSchema = z.strictObject(
  {
    /** Tunnels and load balancers whose X-Forwarded-* headers name the client. */
    trustedProxies: addressRangesSchema.default([]),
  },
  { error: 'write options, such as trustedProxies: [192.168.1.2]' },
);

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseProxyOptions = (text: string): z.infer<typeof optionsSchema> =>
  parseYamlSetting(proxySetting, optionsSchema, text);
