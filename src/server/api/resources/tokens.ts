// Routes for access tokens. The token itself is returned once, and never stored.

import { OrionError } from '../../../lib/errors.ts';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import type { Token } from '../../../model/objects.ts';
import { type KeyLimits, keyLimitsSchema } from '../../../model/security/key-limits.ts';
import { type TokenRole, tokenRoles } from '../../../model/security/roles.ts';
import { ttlSecondsMax } from '../../../protocol/api/tokens.ts';
import type { View } from '../../state/view.ts';
import { callerOf } from '../callers.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { invalid, parseWholeNumber } from '../request.ts';
import { deletion } from '../spec/object-writes.ts';
import { idempotencyKey, jsonResponse, nothing, type Spec, submitting } from '../spec/route.ts';
import { handleDeletion } from './writing.ts';

export const tokenSpec = {
  create: {
    method: 'post',
    path: '/api/tokens',
    access: 'admin',
    grantsAccess: true,
    tag: 'tokens',
    summary: 'Create an access token',
    description: 'The token itself is returned only in this response.',
    headers: [idempotencyKey],
    body: { schema: 'TokenBody', required: true },
    responses: { 201: jsonResponse('NewToken', 'the token') },
    errors: ['INVALID', ...submitting],
  },
  delete: deletion('Token', {
    access: 'admin',
    summary: 'Revoke an access token',
    responses: { 204: nothing('no connected peer accepts it any more') },
  }),
  whoami: {
    method: 'get',
    path: '/api/whoami',
    access: 'readonly',
    linked: true,
    tag: 'tokens',
    summary: 'Get the name and role of the caller',
    responses: { 200: jsonResponse('WhoAmI', 'the caller; `anonymous` in an insecure cluster') },
    errors: [],
  },
} as const satisfies Spec;

export const tokenRoutes: readonly Handler[] = [
  handleDeletion(tokenSpec.delete, 'token.delete'),

  handle(tokenSpec.whoami, async ({ request, reply }) => {
    const { name, role } = callerOf(request.raw);
    return sendJson(reply, 200, { name, role });
  }),

  handle(tokenSpec.create, async ({ context, request, reply, view, readFields, commit }) => {
    const asked = parseToken(await readFields());
    const sign = await requireSigner(context, view);
    const machine = context.access.machineOf(request.raw.socket);
    const isForMachine = machine?.role === 'peer' && request.headers.authorization === undefined;
    const applied = await commit({
      kind: 'token.create',
      ...asked,
      ...(isForMachine && { machine: machine.name }),
    });
    if (applied.kind !== 'object') throw new Error(`a token was made, and the answer is ${applied.kind}`);
    const object = applied.object as Token;
    return sendJson(reply, 201, { token: await sign(object), object });
  }),
];

/** Throws CONFLICT in an insecure cluster, and BUSY until this peer has the keys. */
export async function requireSigner(
  context: ApiContext,
  view: View,
): Promise<(token: Token) => Promise<string>> {
  // A peer that has just restarted may not have applied the locking of its cluster yet.
  if (context.access.tokenSigner() === undefined) await context.controlPlane.readBarrier();
  const sign = context.access.tokenSigner();
  if (sign === undefined && view.security.cluster !== undefined) {
    throw new OrionError('BUSY', 'This peer does not have the keys of the cluster yet; try another peer.');
  }
  if (sign === undefined) {
    const hint = 'Lock it first: orion cluster lock.';
    throw new OrionError('CONFLICT', `This cluster is insecure, and tokens have no effect. ${hint}`);
  }
  return sign;
}

interface AskedToken {
  readonly name: string;
  readonly role: TokenRole;
  readonly ttlSeconds?: number;
  readonly limits?: KeyLimits;
}

/** Throws INVALID. */
function parseToken({ name, role, ttlSeconds, ...limits }: Readonly<Record<string, unknown>>): AskedToken {
  const known = tokenRoles.find((one) => one === role);
  if (typeof name !== 'string' || !namePattern.test(name))
    throw invalid([{ path: 'name', message: nameRule }]);
  if (known === undefined) throw invalid([{ path: 'role', message: `one of ${tokenRoles.join(', ')}` }]);
  const [limit] = Object.keys(limits);
  if (limit !== undefined && known !== 'model')
    throw invalid([{ path: limit, message: 'needs the role model' }]);
  const asked = {
    name,
    role: known,
    ...(limit !== undefined && { limits: parseFields(keyLimitsSchema, limits) }),
  };
  if (ttlSeconds === undefined) return asked;
  return { ...asked, ttlSeconds: parseWholeNumber('ttlSeconds', ttlSeconds, 1, ttlSecondsMax) };
}
