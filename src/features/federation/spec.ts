// The OpenAPI entries of federation.

import { deletion } from '../../server/api/spec/object-writes.ts';
import {
  jsonResponse,
  objectResponse,
  type Route,
  type Spec,
  unavailable,
  writing,
} from '../../server/api/spec/route.ts';

const memberRoute = (method: Route['method']): Route => ({
  method,
  path: '/clusters/{name}/api/{path}',
  access: 'readonly',
  tag: 'links',
  summary: 'Call the API of a member',
  description:
    '`path` may contain slashes. The member checks the role, and its route decides the parameters, the body and the status.',
  anyQuery: true,
  acceptsGzip: true,
  responses: { 200: { description: 'the response of the member', content: { type: '*/*', schema: {} } } },
  errors: ['NOT_FOUND', 'CLUSTER_UNREACHABLE', ...(method === 'get' ? unavailable : writing)],
});

export const federationSpec = {
  invite: {
    method: 'post',
    path: '/api/clusters',
    access: 'admin',
    grantsAccess: true,
    tag: 'clusters',
    summary: 'Invite a cluster to this hub',
    description: 'Replaces an open invitation of the same name.',
    body: { schema: 'ClusterInviteBody', required: true },
    responses: { 201: jsonResponse('ClusterInvitation', 'the token for the member') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
  deleteCluster: deletion('Cluster', { access: 'admin', summary: 'Remove a member, and close its link' }),
  enrol: {
    method: 'post',
    path: '/api/clusters/{name}/enrol',
    access: 'public',
    tag: 'clusters',
    summary: 'Redeem an invitation',
    description: 'A member calls this when it joins.',
    body: { schema: 'ClusterEnrolBody', required: true },
    responses: { 200: jsonResponse('HubContact', 'how to reach and verify this hub') },
    errors: ['INVALID', ...writing],
  },
  join: {
    method: 'post',
    path: '/api/hubs',
    access: 'admin',
    grantsAccess: true,
    tag: 'hubs',
    summary: 'Join a hub',
    body: { schema: 'HubJoinBody', required: true },
    responses: { 201: objectResponse('Hub', 'the hub accepted this cluster, which now dials it') },
    errors: ['INVALID', 'CONFLICT', 'CLUSTER_UNREACHABLE', ...writing],
  },
  deleteHub: deletion('Hub', { access: 'admin', summary: 'Leave the hub, and close the link' }),
  getAtMember: memberRoute('get'),
  putAtMember: memberRoute('put'),
  postAtMember: memberRoute('post'),
  deleteAtMember: memberRoute('delete'),
} as const satisfies Spec;
