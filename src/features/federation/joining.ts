// How a cluster becomes a member: the hub invites it, it joins, and in doing so enrols its link key at the hub.

import { randomBytes } from 'node:crypto';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import type { Origin } from '../../model/command.ts';
import { nameFrom } from '../../model/names.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { linkKeySecret } from '../../model/security/own-secrets.ts';
import { nodeHttp } from '../../platform/net/node-http.ts';
import type { OpenSecret } from '../../platform/pki/cluster-secret.ts';
import { derivedKey } from '../../platform/pki/sealing.ts';
import { accepted } from '../../server/api/context.ts';
import type { BodyOf, Call } from '../../server/api/handle.ts';
import type { Applied } from '../../server/peer/control-plane.ts';
import { contactFor, receivedContactSchema } from './contact.ts';
import { encodeInvitation, hashOf, type Invitation, parseInvitation } from './invitation.ts';
import { federationLimits } from './limits.ts';
import { dialFailureOf, readMessage, readReason } from './messages.ts';
import { type ClusterInvitation, type Contact } from './schema.ts';

/** Returns the current cluster secret, if this peer has it. */
export type GetSecret = () => OpenSecret | undefined;

/** Runs on the hub. */
export async function invite(
  call: Call<string, 'ClusterInviteBody'>,
  origin: Origin,
  getSecret: GetSecret,
  nowMs: number,
): Promise<ClusterInvitation> {
  const { controlPlane } = call.context;
  const { name, ...spec } = await call.readBody({ required: [] });
  const { generation, ca } = await readSecurity(call, getSecret);
  const hub = nameFrom(controlPlane.cluster().name);
  if (name === hub)
    throw new OrionError(
      'CONFLICT',
      `"${name}" is the name of this cluster. Choose another one for the member.`,
    );
  const secret = randomBytes(16).toString('base64url');
  const expires = new Date(nowMs + federationLimits.invitationMs).toISOString();
  const invitation = { id: hashOf(secret), expires, generation };
  accepted((await controlPlane.propose({ kind: 'cluster.invite', name, spec, invitation }, origin)).result);
  const { addresses } = contactFor(controlPlane, call.view, spec);
  return { token: encodeInvitation({ hub, member: name, secret, ca, addresses }), expires };
}

/** Runs on the member. */
export async function join(
  call: Call<string, 'HubJoinBody'>,
  origin: Origin,
  getSecret: GetSecret,
): Promise<Applied> {
  const { controlPlane, registrar } = call.context;
  const { token, allow } = await call.readBody({ required: [] });
  const invitation = parseInvitation(token);
  const { hub: name, member, secret } = invitation;
  const { keys, ca } = await readSecurity(call, getSecret);
  if (invitation.ca === ca)
    throw new OrionError(
      'CONFLICT',
      'This cluster issued the invitation. Run the command on the other cluster.',
    );
  const [hub] = call.view.table('hub').values();
  if (hub !== undefined) throw new OrionError('CONFLICT', renderReason(['hub-joined', hub.metadata.name]));
  // Derived rather than random, so that a retry on any peer enrols the same key.
  const key = derivedKey(keys.sealing, `link ${hashOf(`${invitation.ca} ${secret}`)}`).toString('base64url');
  const contact = await enrolAtHub(invitation, { secret, keyHash: hashOf(key), allow });
  const sealed = registrar.sealSecret(linkKeySecret, Buffer.from(key));
  return controlPlane.propose(
    { kind: 'hub.join', name, spec: { member, allow }, contact, key: sealed },
    origin,
  );
}

/** Runs on the hub, for a caller without a token. */
export async function enrol(
  call: Call<string, 'ClusterEnrolBody'>,
  origin: Origin,
  name: string,
): Promise<Contact> {
  const { controlPlane } = call.context;
  const { secret, keyHash, allow } = await call.readBody({ required: [] });
  const invitationId = hashOf(secret);
  await controlPlane.readBarrier();
  const cluster = call.view.table('cluster').get(name);
  // A wrong secret must not cost a log entry.
  if (cluster?.status.invitation?.id !== invitationId)
    throw new OrionError('FORBIDDEN', renderReason(['hub-invitation-invalid']));
  const command = { kind: 'cluster.enrol', name, invitationId, keyHash, allow } as const;
  accepted((await controlPlane.propose(command, { ...origin, actor: `cluster/${name}` })).result);
  return contactFor(controlPlane, call.view, cluster.spec);
}

/** Tries each address. Throws CONFLICT if the hub refuses, or CLUSTER_UNREACHABLE. */
async function enrolAtHub(
  { hub, member, ca, addresses }: Invitation,
  enrolment: BodyOf<'ClusterEnrolBody'>,
): Promise<Contact> {
  const failures: string[] = [];
  for (const address of addresses) {
    const signal = AbortSignal.timeout(federationLimits.dialMs);
    try {
      const { status, body } = await nodeHttp.stream(
        { target: `https://${address}`, security: { authorities: [ca] } },
        {
          method: 'POST',
          path: `/api/clusters/${member}/enrol`,
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(enrolment),
          signal,
        },
      );
      if (status === 403) throw new OrionError('CONFLICT', await readReason(status, body));
      if (status !== 200) throw new Error(await readReason(status, body));
      const contact = await readMessage(body, receivedContactSchema);
      if (contact === undefined) throw new Error('invalid response');
      return contact;
    } catch (error) {
      if (isOrionError(error, 'CONFLICT')) throw error;
      failures.push(`${address}: ${signal.aborted ? 'no response' : dialFailureOf(error)}`);
    }
  }
  throw new OrionError(
    'CLUSTER_UNREACHABLE',
    `Cannot reach the hub "${hub}" (${failures.join('; ')}). If it has another address from here, invite again with --address HOST:PORT.`,
  );
}

/** Returns the current secret and CA fingerprint. Throws unless this cluster can take part in a federation. */
async function readSecurity(
  { context, view }: Call,
  getSecret: GetSecret,
): Promise<OpenSecret & { readonly ca: string }> {
  await context.controlPlane.readBarrier();
  const { security } = view;
  if (security.cluster?.mode !== 'locked')
    throw new OrionError('CONFLICT', 'Federation needs a secure cluster. Run `orion cluster lock` first.');
  const secret = getSecret();
  const ca = security.cluster.authorities.at(-1)?.fingerprint;
  if (secret === undefined || ca === undefined)
    throw new OrionError('BUSY', 'This peer does not have the keys of the cluster yet; try another peer.');
  return { ...secret, ca };
}
