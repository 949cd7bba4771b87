// `GET /api/restrictions`: lets the UIs offer only what their user may do. It asks the rules that would refuse the requests.

import { appNameOf } from '../../../model/apps.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { kinds } from '../../../model/kinds.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import { isAdminSetting } from '../../../model/security/privileges.ts';
import { includes, type Role } from '../../../model/security/roles.ts';
import type { Ability, Restriction, Restrictions } from '../../../protocol/api/restrictions.ts';
import { reasonForChange } from '../../state/change-roles.ts';
import { replacesRun } from '../../state/core-roles.ts';
import { firstOf, isOwner, Privileges } from '../../state/privileged.ts';
import type { ObjectRow } from '../../state/row.ts';
import { reservationsIn } from '../../state/secret-users.ts';
import type { View } from '../../state/view.ts';
import { callerOf } from '../callers.ts';
import { sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { jsonResponse, type Spec } from '../spec/route.ts';
import { roleForSecrets, usesSecretsNow } from './logs.ts';
import { viewerOf } from './visible.ts';

export const restrictionSpec = {
  list: {
    method: 'get',
    path: '/api/restrictions',
    access: 'readonly',
    linked: true,
    tag: 'tokens',
    summary: 'List the objects that need a higher role than the caller has',
    description: 'Such as privileged services. It reads the state of this peer, and needs no quorum.',
    responses: { 200: jsonResponse('Restrictions', 'the objects') },
    errors: [],
  },
} as const satisfies Spec;

export const restrictionRoutes: readonly Handler[] = [
  handle(restrictionSpec.list, async ({ context, request, reply }) => {
    const { role } = viewerOf(request.raw);
    const items =
      role === 'admin' ? [] : await context.turns.run(restrictionsIn(context.unredactedView, role));
    return sendJson(reply, 200, { name: callerOf(request.raw).name, role, items } satisfies Restrictions);
  }),
];

/** The kinds of which a developer may change some objects, and not others. */
const mixedKinds = [
  'Service',
  'Job',
  'Volume',
  'Setting',
  'Secret',
  'Route',
  'Certificate',
  'Image',
] as const;

/** One object in each turn. Its indexes are built once, and may miss a change between two turns: that makes the UIs ask again. */
export function* restrictionsIn(view: View, role: Role): Generator<void, readonly Restriction[]> {
  const found = new Map<string, Restriction>();
  const add = (kind: string, name: string, ability: Ability, needed: Role): void => {
    const key = `${kind}/${name}`;
    if (!includes(role, needed)) found.set(key, { kind, name, ...found.get(key), [ability]: needed });
  };
  const privileges = Privileges.in(view);
  const reservationOf = reservationsIn(privileges.rows);
  const rows = mixedKinds.flatMap((kind): readonly ObjectRow[] =>
    Array.from<ObjectRow>(view.table(kinds[kind].table).values()),
  );
  for (const row of role === 'developer' ? rows : rows.filter(isOwner)) {
    yield;
    const { name } = row.metadata;
    const service = row.kind === 'Job' ? `job/${name}` : name;
    if (isOwner(row) && usesSecretsNow(view, { service }))
      add(row.kind, name, 'logs', roleForSecrets(view, service, reservationOf));
    if (role !== 'developer') continue;
    const reasons = reasonsFor(row, privileges);
    for (const ability of ['change', 'place', 'run'] as const) {
      if (reasons[ability] === undefined) continue;
      add(row.kind, name, ability, 'admin');
      if (isOwner(row) && ability !== 'run') add('App', appNameOf(row), ability, 'admin');
    }
  }
  return [...found.values()];
}

function reasonsFor(row: ObjectRow, privileges: Privileges): Partial<Record<Ability, Reason | undefined>> {
  const { name } = row.metadata;
  const change = reasonForChange({ before: row, after: undefined }, privileges);
  switch (row.kind) {
    case 'Service':
      return { change, place: change ?? privileges.protectionOfPlace(name) };
    case 'Job': {
      const place = change ?? privileges.protectionOfPlace(serviceNameOf(name));
      return { change, place, run: replacesRun({ name }, privileges) };
    }
    case 'Volume': {
      const data = privileges.protectionOfVolumes([name]);
      const place = data ?? firstOf(row.status.usedBy, (user) => privileges.protectionOfPlace(user));
      return { change: data, place };
    }
    case 'Setting':
      return { change: isAdminSetting(name, row) ? ['admin-setting', name] : change };
    default:
      return { change };
  }
}
