// `x-orion` of a service: routes for its host names, and its updates.

import { hostProblem } from '../../../model/manifest/route-rules.ts';
import { extensionOf, serviceExtensionSchema } from '../extension.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { listedTargetsOf } from './ports.ts';
import { addRoute } from './routes.ts';

/** Call it before other routes add ports. Throws INVALID, with file and line. */
export function applyExtension(member: Member, app: App): void {
  const field = member.service.get('x-orion');
  const extension = extensionOf(field, serviceExtensionSchema);
  const inherited = member.draft.get('image') === undefined ? undefined : app.storage.extension.update;
  member.draft.set('update', extension?.update ?? inherited);
  const written = field?.get('host');
  if (extension?.port !== undefined && written === undefined) throw field?.error('add "host" for this port');
  if (field === undefined || extension === undefined || written === undefined) return;
  const target = targetOf(member, field, extension.port);
  for (const item of Array.isArray(written.content) ? written.items() : [written]) {
    const host = item.text();
    const problem = host === '*' ? 'write a name, such as photos.home.arpa' : hostProblem(host);
    if (problem !== undefined) throw item.error(problem);
    addRoute(app, member, target, { host, path: '/', tls: 'auto' });
  }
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
