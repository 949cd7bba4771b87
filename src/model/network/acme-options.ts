// The setting `orion-acme`: the public authority that signs certificates for routes with `tls: auto`.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { parseYamlSetting } from '../documents/yaml-setting.ts';

export const acmeSetting = 'orion-acme';

const optionsSchema = z.strictObject(
  {
    /** For news about certificates. */
    email: z.email({ error: 'write an address, as me@example.org' }).optional(),
    directory: z
      .url({
        protocol: /^https$/,
        error: 'write the URL of an ACME directory, as https://acme.example.org/directory',
      })
      .default('https://acme-v02.api.letsencrypt.org/directory'),
    /** How the cluster proves that a host is its own. Absent: http-01, and after a failure tls-alpn-01; dns-01 for names with `*`. */
    challenge: z.enum(['http-01', 'tls-alpn-01', 'dns-01']).optional(),
    /** PEM: authorities that signed the certificate of `directory`, if no system knows them. */
    ca: z
      .string()
      .regex(/-----BEGIN CERTIFICATE-----/, 'write a certificate in PEM, below `ca: |`')
      .max(limits.certificateTextMax)
      .optional(),
    /** From the change of a DNS record until the authority looks at it. */
    dnsSeconds: z.int().min(0).max(300).default(30),
  },
  { error: 'write options, as email: me@example.org' },
);

export type AcmeOptions = z.infer<typeof optionsSchema>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseAcmeOptions = (text: string): AcmeOptions =>
  parseYamlSetting(acmeSetting, optionsSchema, text);
