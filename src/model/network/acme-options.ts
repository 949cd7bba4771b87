// The setting `orion-acme`: the public CA that signs certificates for routes with `tls: auto`.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { parseYamlSetting } from '../documents/yaml-setting.ts';

export const acmeSetting = 'orion-acme';

const optionsSchema = z.strictObject(
  {
    /** The contact of the account. Let's Encrypt sends no expiry notices to it. */
    email: z.email({ error: 'write an address, as me@example.org' }).optional(),
    directory: z
      .url({
        protocol: /^https$/,
        error: 'write the URL of an ACME directory, as https://acme.example.org/directory',
      })
      .default('https://acme-v02.api.letsencrypt.org/directory'),
    /**
     * How the cluster proves control of a host. Default: http-01, then tls-alpn-01 after a failure; dns-01
     * for wildcard names.
     */
    challenge: z.enum(['http-01', 'tls-alpn-01', 'dns-01']).optional(),
    /** PEM of the CAs that signed the certificate of `directory`, if the system does not trust them. */
    ca: z
      .string()
      .regex(/-----BEGIN CERTIFICATE-----/, 'write a certificate in PEM, below `ca: |`')
      .max(limits.certificateTextMax)
      .optional(),
    /** A fixed delay before the CA checks a DNS record. Default: until the zone's DNS servers have it. */
    dnsSeconds: z.int().min(0).max(300).optional(),
  },
  { error: 'write options, as email: me@example.org' },
);

export type AcmeOptions = z.infer<typeof optionsSchema>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseAcmeOptions = (text: string): AcmeOptions =>
  parseYamlSetting(acmeSetting, optionsSchema, text);

/** The condition of a managed certificate that reports whether the last order succeeded. */
export const orderedType = 'Ordered';
