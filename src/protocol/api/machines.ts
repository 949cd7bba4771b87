// Requests and responses with which machines join a secure cluster and renew their certificates, and its security
// status.

import { z } from 'zod';
import { apiAddress, isDialable, parseAddress } from '../../lib/address.ts';
import { limits } from '../../lib/limits.ts';
import { timestampSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { secretKeySchema } from './secrets.ts';

const roleSchema = z.enum(['peer', 'agent']);
const pemSchema = z.string().max(4_096);
const boxKeySchema = z
  .string()
  .regex(/^[\w-]{43}$/)
  .describe('X25519 public key in base64url');
const ipSchema = z.union([z.ipv4(), z.ipv6()]);

export const newMachineSchema = z.strictObject({
  role: roleSchema,
  name: nameSchema,
  publicKey: pemSchema.describe('public key (PEM); the machine keeps the private key'),
  box: boxKeySchema.describe('secrets for this machine are sealed to this key'),
  addresses: z
    .array(ipSchema)
    .max(limits.certificateAddressesMax)
    .readonly()
    .describe('its IP addresses, for programs that call it by one'),
  joins: z
    .strictObject({
      api: z.string().refine((url) => apiAddress(url) !== undefined, 'a URL of the form http://HOST:PORT'),
      raft: z.string().refine((text) => isDialable(parseAddress(text)), 'HOST:PORT'),
    })
    .exactOptional()
    .describe('for a peer: where users and other peers reach it'),
  proof: z.string().max(256).describe('signature of all this by its key, in base64url'),
});
export type NewMachine = z.infer<typeof newMachineSchema>;

/** `POST /api/join`. */
export const joinBodySchema = z.strictObject({
  secret: z.string().max(64).describe('from the token'),
  machines: z.array(newMachineSchema).min(1).max(2).describe('a peer and an agent, or one of them'),
});
export type JoinBody = z.infer<typeof joinBodySchema>;

/** What a machine proves to have the key for. */
export const provedText = (
  secret: string,
  { role, name, publicKey, box, addresses, joins }: Omit<NewMachine, 'proof'>,
): string =>
  JSON.stringify([secret, role, name, publicKey, box, addresses, joins?.api ?? '', joins?.raft ?? '']);

const trustShape = {
  authorities: z.array(z.string()).readonly().describe('PEM of the trusted CAs, the current one last'),
  crosses: z
    .array(z.string())
    .readonly()
    .describe('PEM of CAs cross-signed by earlier ones, to be sent with the certificate'),
};

export const joinResponseSchema = z.strictObject({
  cluster: z.string().describe('name of the cluster'),
  certificates: z.array(z.string()).readonly().describe('PEM, in the order of the machines'),
  ...trustShape,
  peers: z
    .array(z.strictObject({ id: z.string(), api: z.string(), raft: z.string() }))
    .readonly()
    .describe('the members of the cluster'),
  next: z.string().exactOptional().describe('join token for another machine, after a peer has joined'),
});
export type JoinResponse = z.infer<typeof joinResponseSchema>;

/** `POST /api/certificates/renew`. */
export const renewBodySchema = z.strictObject({
  addresses: z.array(ipSchema).max(limits.certificateAddressesMax),
  agent: z
    .strictObject({
      ranIn: z
        .strictObject({ clusterId: z.string().max(64), epoch: z.int() })
        .optional()
        .describe('the source of its last assignments; only that responds to a removed agent with REMOVED'),
      proxyKey: pemSchema.describe('a new public key (PEM), in case its proxy needs a certificate'),
      proxyCertificate: pemSchema.optional().describe('the one that its proxy has (PEM)'),
    })
    .optional()
    .describe('sent by agents'),
});
export type AgentRenewalBody = NonNullable<z.infer<typeof renewBodySchema>['agent']>;

export const renewResponseSchema = z.strictObject({
  certificate: z.string().exactOptional().describe('PEM; absent: the one that was presented is still good'),
  proxyCertificate: z.string().exactOptional().describe('PEM, for `proxyKey`; absent: the proxy needs none'),
  ...trustShape,
});
export type RenewResponse = z.infer<typeof renewResponseSchema>;

/** `POST /api/invites`. */
export const inviteBodySchema = z
  .strictObject({
    role: roleSchema.default('peer').describe('peer: a machine with peer and agent'),
    witness: z.boolean().default(false).describe('the machine only votes; needs the role peer'),
  })
  .refine(({ role, witness }) => role === 'peer' || !witness, {
    path: ['witness'],
    message: 'a witness needs a peer',
  });

export const inviteResponseSchema = z.strictObject({
  token: z.string().describe('for orion cluster join; it is valid once'),
  expires: timestampSchema,
});
export type InviteResponse = z.infer<typeof inviteResponseSchema>;

/** `POST /api/security/rotate`. */
export const rotateBodySchema = z.strictObject({
  finish: z
    .boolean()
    .default(false)
    .describe('remove the previous CA now, even if machines have not renewed their certificates'),
});

/** `POST /api/security/offer`, of a peer to another one, and `credentials.offer` to an agent. */
export const nonceSchema = z
  .string()
  .regex(/^[0-9a-f]{32}$/)
  .describe('a random value from the caller; the machine signs it with its key');
export const offerBodySchema = z.strictObject({ nonce: nonceSchema });

/** `POST /api/security/lock`. */
export const lockBodySchema = z.strictObject({
  recoveryKey: boxKeySchema
    .exactOptional()
    .describe(
      'public half of the recovery key: starts the conversion, during which the cluster accepts plain text and TLS',
    ),
  finish: z.boolean().default(false).describe('disable plain text'),
  force: z
    .boolean()
    .default(false)
    .describe('finish even if that disconnects machines that still use plain text'),
});
export type LockBody = z.infer<typeof lockBodySchema>;
export type LockRequest = z.input<typeof lockBodySchema>;

/** `GET /api/security`. */
export const securityResponseSchema = z.strictObject({
  mode: z
    .enum(['open', 'converting', 'locked'])
    .describe('converting: plain text is accepted, too, until the cluster is locked'),
  authorities: z
    .array(
      z.strictObject({
        fingerprint: z.string().describe('SHA-256 of its certificate, in hex'),
        expires: timestampSchema,
        certificate: z.string().describe('PEM'),
      }),
    )
    .readonly()
    .describe('the trusted CAs, the current one last'),
  unsignedAddresses: z
    .array(z.string())
    .readonly()
    .optional()
    .describe('public addresses of peers for which only the next CA can sign'),
  machines: z
    .array(
      z.strictObject({
        role: roleSchema,
        name: z.string(),
        since: timestampSchema.describe('when it joined'),
        expires: timestampSchema.describe('when its certificate expires'),
        renewed: z.boolean().describe('whether the current CA signed its certificate'),
      }),
    )
    .readonly(),
  plain: z
    .array(
      z.strictObject({
        role: roleSchema,
        name: z.string(),
        reason: z.string().describe('for people'),
        isComing: z.boolean().describe('it gets its certificate within seconds'),
      }),
    )
    .readonly()
    .describe(
      'while the cluster is converting: machines that still use plain text, and would be disconnected by finishing',
    ),
  secretKey: secretKeySchema
    .exactOptional()
    .describe('to which `orion/client` seals secrets; absent while the cluster is not locked'),
  localAuthorities: z
    .array(z.string())
    .readonly()
    .describe('PEM: sign certificates for local names, and have no rights in the cluster'),
  token: z
    .string()
    .exactOptional()
    .describe('after earlier keys were removed: replaces the access token of this request'),
});
export type SecurityResponse = z.infer<typeof securityResponseSchema>;
