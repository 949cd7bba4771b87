// `x-orion` of a service: routes for its host names, and its updates.

import type { Raw } from '../../../model/documents/raw.ts';
import { hostProblem, routeIssues } from '../../../model/manifest/route-rules.ts';
import { fieldAt, routeFields, serviceExtensionOf } from '../extension.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { listedTargetsOf, portAt } from './ports.ts';
import { addRoute, listenerOf } from './routes.ts';

/** Call it before other routes add ports. Throws INVALID, with file and line. */
export function applyExtension(member: Member, app: App): void {
  const field = member.service.get('x-orion');
  const extension = serviceExtensionOf(field);
  const inherited = member.draft.get('image') === undefined ? undefined : app.storage.extension.update;
  member.draft.set('update', extension?.update ?? inherited);
  if (field === undefined || extension === undefined) return;
  const { host: _host, port, path = '/', tls = 'auto', forwardAuth, canary, ...others } = extension;
  const written = field.get('host');
  if (written === undefined) {
    const key = Object.keys(extension).find((one) => routeFields.has(one));
    if (key !== undefined) throw fieldAt(field, [key]).error('this is a field of a route: add "host"');
    return;
  }
  const items = Array.isArray(written.content) ? written.items() : [written];
  if (items.length > 1 && extension.name !== undefined)
    throw fieldAt(field, ['name']).error('each host gets a route of its own: remove "name"');
  const target = targetOf(member, field, port);
  const options: Raw = {
    ...(tls !== 'off' && { tls }),
    ...Object.fromEntries(Object.entries(others).filter(([key]) => routeFields.has(key))),
    ...(forwardAuth && { forwardAuth: withServer(forwardAuth, fieldAt(field, ['forwardAuth']), app) }),
    ...(canary && {
      canary: { ...canary, service: app.members.get(canary.service)?.draft.name ?? canary.service },
    }),
  };
  app.unset.checkText(JSON.stringify(options), app);
  for (const item of items) {
    const host = item.text();
    const problem = host === '*' ? 'write a name, such as photos.home.arpa' : hostProblem(host);
    if (problem !== undefined) throw item.error(problem);
    const [issue] = routeIssues({ host, path, service: member.draft.name, ...options });
    if (issue !== undefined) throw fieldAt(field, issue.path).error(issue.message);
    if (addRoute(app, member, target, { host, path, ...options }) && canary !== undefined)
      addCanaryPort(app, member, target, fieldAt(field, ['canary', 'service']));
  }
}

/** `forwardAuth` with the names that a service of the file and its port have in the cluster. */
function withServer(
  auth: { readonly service?: string | undefined; readonly port?: string | number | undefined },
  field: Field,
  app: App,
): Raw {
  const { service = '', port } = auth;
  const member = app.members.get(service);
  if (member === undefined) {
    if (typeof port !== 'number' || service === '') return auth;
    throw fieldAt(field, ['port']).error(
      `${service} is not in this file, so write the name of its port, such as tcp-${port}`,
    );
  }
  if (typeof port === 'string') throw fieldAt(field, ['port']).error('write the port in its container');
  const listener = listenerOf(app, member);
  if (listener === undefined) throw fieldAt(field, ['service']).error(`${service} has no network`);
  return { ...auth, service: listener.draft.name, port: portAt(listener, targetOf(member, field, port)) };
}

/** A route has one name for the ports of both services. A canary of this file gets it for the same port in its container. */
function addCanaryPort(app: App, member: Member, target: number, field: Field): void {
  const canary = app.members.get(field.text());
  if (canary === undefined) return;
  if (canary.container['network'] !== undefined)
    throw field.error('a canary needs its own network: remove its network_mode');
  const name = portAt(listenerOf(app, member) ?? member, target);
  if (!canary.ports.some((one) => one.name === name)) canary.ports.push({ name, target });
}

function targetOf(member: Member, field: Field, wanted: number | undefined): number {
  const targets = listedTargetsOf(member);
  if (wanted === undefined) {
    const [only, ...others] = targets;
    if (only !== undefined && others.length === 0) return only;
    const choice = only === undefined ? 'on which its container listens' : `one of ${targets.join(', ')}`;
    throw field.error(`add "port", ${choice}`);
  }
  const published = member.ports.find(
    ({ publish, protocol }) => publish === wanted && protocol === undefined,
  );
  if (published === undefined || [...targets, published.target].includes(wanted)) return wanted;
  throw (field.get('port') ?? field).error(
    `${wanted} is the port on the nodes: write ${published.target}, the port in the container`,
  );
}
