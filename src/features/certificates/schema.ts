// The commands that change certificates.

import type { Fenced, LevelsOf, Preconditions } from '../../model/command.ts';
import type { Certificate, Condition } from '../../model/objects.ts';
import type { SealedSecret } from '../../model/security/security.ts';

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
      readonly conditions: readonly Omit<Condition, 'lastTransitionTime'>[];
      readonly sealed?: SealedSecret | undefined;
    })
  /** Deletes a managed certificate that has long been unused. Refused for another uid. */
  | (Fenced & { readonly kind: 'certificate.forget'; readonly name: string; readonly uid: string });

export const certificateLevels: LevelsOf<CertificateCommand> = {
  'certificate.put': 2,
  'certificate.delete': 2,
  'certificate.want': 2,
  'certificate.report': 2,
  'certificate.forget': 2,
};
