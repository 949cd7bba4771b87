// The Certificate kind and its commands. The private key is stored as a secret (`certificateSecret` in own-secrets.ts).

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import type { ConditionUpdate } from '../../model/conditions.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { conditionSchema, objectHead } from '../../model/metadata.ts';
import { networkRowSchemas } from '../../model/network/network-rows.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import type { SealedSecret } from '../../model/security/security.ts';

const certificateSpecSchema = z.strictObject({
  hosts: z.array(z.string()).min(1).describe('Host names, as shop.example.org or *.example.org.'),
  issuer: z
    .enum(['acme', 'local', 'file'])
    .describe(
      'acme: signed by a public CA; local: signed by the cluster, for names in a private network; file: uploaded.',
    ),
});

const certificateStatusShape = {
  chain: networkRowSchemas.certificate.shape.chain.describe(
    'PEM, leaf certificate first. Absent until it is issued.',
  ),
  notBefore: z.iso.datetime().optional().describe('Start of its validity.'),
  notAfter: z.iso.datetime().optional().describe('End of its validity.'),
  challenges: networkRowSchemas.certificate.shape.challenges.describe('Pending ACME challenges, if any.'),
  record: z.string().optional().describe('Value of the TXT record of a pending dns-01 challenge.'),
  attempts: z.int().min(0).optional().describe('Orders that failed since the last success.'),
  retryAt: z.iso.datetime().optional().describe('Time of the next order. Absent: when renewal is due.'),
  renewAt: z.iso
    .datetime()
    .optional()
    .describe('Time of the renewal, within the window that the CA suggests.'),
  unusedSince: z.iso
    .datetime()
    .optional()
    .describe('When the last route with `tls: auto` for its host was removed. Absent while one exists.'),
};

const pemSchema = z.string().max(limits.certificateTextMax, {
  message: `at most ${limits.certificateTextMax} characters`,
});

/** `PUT /api/certificates/NAME`. */
export const certificateBodySchema = z.strictObject({
  chain: pemSchema.describe('PEM: the certificate and its issuers, in any order'),
  key: pemSchema.describe('PEM: its private key, without a passphrase; the peer encrypts it at once'),
});
export type CertificateBody = z.infer<typeof certificateBodySchema>;

const certificateSchema = z.strictObject({
  ...objectHead('Certificate'),
  spec: certificateSpecSchema.describe('The desired state.'),
  status: z
    .strictObject({
      ...certificateStatusShape,
      conditions: z
        .array(conditionSchema)
        .describe('Ready: whether there is a valid certificate, or why not.'),
    })
    .describe('The observed state.'),
});

type Certificate = z.infer<typeof certificateSchema>;

/** The public part of an uploaded certificate. */
export interface CertificateFacts {
  readonly hosts: readonly string[];
  /** PEM, leaf certificate first. */
  readonly chain: string;
  /** RFC 3339. */
  readonly notBefore: string;
  readonly notAfter: string;
}

export type CertificateCommand =
  /** Uploads a certificate. Its private key is sealed like a secret. */
  | ({
      readonly kind: 'certificate.put';
      readonly name: string;
      readonly sealed: SealedSecret;
    } & CertificateFacts &
      Preconditions)
  | ({ readonly kind: 'certificate.delete'; readonly name: string } & Preconditions)
  /** Deletes the local CAs, and the certificates that they have signed. The controller replaces those that routes need. */
  | { readonly kind: 'certificate.dropLocalCas' }
  /** Creates a managed certificate that has yet to be issued. Refused if the name is taken. */
  | (Fenced & {
      readonly kind: 'certificate.want';
      readonly name: string;
      readonly host: string;
      readonly issuer: 'acme' | 'local';
    })
  /** Updates a managed certificate; `sealed` is its private key, if that is new. Refused for another uid. */
  | (Fenced & {
      readonly kind: 'certificate.report';
      readonly name: string;
      readonly uid: string;
      readonly status: Omit<Certificate['status'], 'conditions'>;
      readonly conditions: readonly ConditionUpdate[];
      readonly sealed?: SealedSecret | undefined;
    })
  /** Deletes a managed certificate that has long been unused. Refused for another uid. */
  | (Fenced & { readonly kind: 'certificate.forget'; readonly name: string; readonly uid: string });

export const certificateModel = {
  commands: commandSet<CertificateCommand>({
    'certificate.put': true,
    'certificate.delete': true,
    'certificate.dropLocalCas': true,
    'certificate.want': true,
    'certificate.report': true,
    'certificate.forget': true,
  }),
  objects: { Certificate: certificateSchema },
  bodies: { CertificateBody: certificateBodySchema },
  refusals: {
    'certificate-managed': (name: string) =>
      `The cluster renews the certificate "${name}" itself: choose another name, and write that name into \`tls\` of the route.`,
    'too-many-certificates': (max: number) =>
      `There are ${max} certificates: delete those that no route uses.`,
  },
} satisfies FeatureModel;
