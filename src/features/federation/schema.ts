// The kinds of federation. A hub has a Cluster for each of its members, and a member has one Hub.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import { sha256Schema } from '../../model/services/named-file-schema.ts';
import { federationLimits } from './limits.ts';

const addressSchema = z
  .string()
  .refine(
    (text) => /^([\w.-]{1,253}|\[[\da-f:.]+\]):[1-9]\d*$/i.test(text) && URL.canParse(`https://${text}`),
    'expected HOST:PORT, such as home.example.org:6060',
  );

export const addressesSchema = z
  .array(addressSchema)
  .min(1)
  .max(federationLimits.addressesMax)
  .describe('Where the member dials the hub, as `HOST:PORT`.');

const allowSchema = z
  .enum(['readonly', 'developer'])
  .describe('The highest role that the member grants the hub.');
const sinceSchema = z.string().describe('When the state last changed (RFC 3339).');
const expiresSchema = z.string().describe('When the invitation expires (RFC 3339).');
const keyHashSchema = sha256Schema.describe('SHA-256 of the key with which the member opens the link.');

const clusterSchema = z.strictObject({
  ...objectHead('Cluster', '`name` is the name of the member at this hub.'),
  spec: z
    .strictObject({ addresses: addressesSchema.optional() })
    .describe('Without `addresses`, the member dials those of the peers.'),
  status: z
    .strictObject({
      state: z.enum(['invited', 'connected', 'away']).describe('The state of the link.'),
      since: sinceSchema,
      allow: allowSchema.optional(),
      keyHash: keyHashSchema.optional(),
      invitation: z
        .strictObject({
          id: sha256Schema.describe('SHA-256 of its secret.'),
          expires: expiresSchema,
          generation: z.number().describe('The generation of the hub’s keys that issued it.'),
        })
        .optional()
        .describe('Present until the member first connects.'),
    })
    .describe('The link, as the hub sees it.'),
});

/** How to reach and verify a hub. */
export const contactSchema = z.object({
  addresses: addressesSchema,
  authorities: z
    .array(z.string())
    .min(1)
    .max(limits.clusterSecretsMax)
    .describe('The CA certificates of the hub, as PEM.'),
});

const hubSchema = z.strictObject({
  ...objectHead('Hub', '`name` is the cluster name of the hub.'),
  spec: z
    .strictObject({ member: nameSchema.describe('The name of this cluster at the hub.'), allow: allowSchema })
    .describe('The terms on which this cluster joined.'),
  status: z
    .strictObject({
      state: z.enum(['connecting', 'connected', 'disconnected']).describe('The state of the link.'),
      since: sinceSchema,
      error: z.string().optional().describe('Why the link is down.'),
      ...contactSchema.shape,
    })
    .describe('The link, as the member sees it.'),
});

const clusterInviteSchema = z.strictObject({
  name: nameSchema.describe('The name of the member at this hub.'),
  addresses: addressesSchema.optional(),
});

const tokenSchema = z.string().max(federationLimits.tokenCharsMax).describe('The token of the invitation.');
const clusterInvitationSchema = z.strictObject({ token: tokenSchema, expires: expiresSchema });

const hubJoinSchema = z.strictObject({ token: tokenSchema, allow: allowSchema.default('readonly') });

const clusterEnrolSchema = z.strictObject({
  secret: z.string().describe('The secret of the invitation.'),
  keyHash: keyHashSchema,
  allow: allowSchema,
});

export type Cluster = z.infer<typeof clusterSchema>;
export type Hub = z.infer<typeof hubSchema>;
export type Contact = z.infer<typeof contactSchema>;
export type ClusterInvitation = z.infer<typeof clusterInvitationSchema>;

type Report = Fenced & { readonly name: string; readonly uid: string };

export type FederationCommand =
  | {
      readonly kind: 'cluster.invite';
      readonly name: string;
      readonly spec: Cluster['spec'];
      readonly invitation: NonNullable<Cluster['status']['invitation']>;
    }
  | {
      readonly kind: 'cluster.enrol';
      readonly name: string;
      readonly invitationId: string;
      readonly keyHash: string;
      readonly allow: Hub['spec']['allow'];
    }
  | (Report & { readonly kind: 'cluster.report'; readonly state: 'connected' | 'away' | 'left' })
  | ({ readonly kind: 'cluster.delete'; readonly name: string } & Preconditions)
  | {
      readonly kind: 'hub.join';
      readonly name: string;
      readonly spec: Hub['spec'];
      readonly contact: Contact;
      readonly key: SealedSecret;
    }
  | (Report & { readonly kind: 'hub.report'; readonly status: Omit<Hub['status'], 'since'> })
  | ({ readonly kind: 'hub.delete'; readonly name: string } & Preconditions);

export const federationModel = {
  commands: commandSet<FederationCommand>({
    'cluster.invite': true,
    'cluster.enrol': true,
    'cluster.report': true,
    'cluster.delete': true,
    'hub.join': true,
    'hub.report': true,
    'hub.delete': true,
  }),
  objects: { Cluster: clusterSchema, Hub: hubSchema },
  bodies: {
    ClusterInviteBody: clusterInviteSchema,
    ClusterEnrolBody: clusterEnrolSchema,
    HubJoinBody: hubJoinSchema,
  },
  responses: { ClusterInvitation: clusterInvitationSchema, HubContact: contactSchema },
  refusals: {
    'member-exists': (name: string) =>
      `The cluster "${name}" is already a member. Choose another name, or run \`orion federation remove ${name}\` first.`,
    'too-many-members': (max: number) => `A hub has at most ${max} members. Remove one first.`,
    'hub-invitation-invalid': () =>
      'The invitation was used, replaced or has expired. Run `orion federation invite` on the hub again.',
    'hub-joined': (hub: string) =>
      `This cluster is already a member of the hub "${hub}". Run \`orion federation leave\` first.`,
  },
} satisfies FeatureModel;
