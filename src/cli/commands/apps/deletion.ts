// What `orion delete app` removes and what it keeps, for its confirmation prompt and its output.

import type { OrionClient } from '../../../client/index.ts';
import {
  type AppMembers,
  appNameOf,
  membersOf,
  serviceNameOfMember,
  volumesOfApp,
} from '../../../model/apps.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import type { ObjectKind } from '../../../model/kinds.ts';
import type { Repository, Volume } from '../../../model/objects.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { guestsOf } from '../../../model/services/dependencies.ts';
import { settingsOf } from '../../../model/services/references.ts';
import { listItems } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';

interface Named {
  readonly kind: ObjectKind;
  readonly name: string;
}

export interface Deletion {
  readonly consequence: string;
  readonly kept: readonly Named[];
  /** Printed after the deletion. */
  readonly notes: readonly string[];
}

const named = (kind: ObjectKind, names: readonly string[]): readonly Named[] =>
  [...new Set(names)].map((name) => ({ kind, name }));

export async function planDeletion(client: OrionClient, app: AppMembers): Promise<Deletion> {
  const members = membersOf(app);
  const isOwned = ({ metadata }: Pick<Volume, 'metadata'>): boolean => metadata.owner === app.name;
  const routes = (await listItems(client, 'routes')).filter((one) => appNameOf(one) === app.name);
  const targets = (await listItems(client, 'backuptargets')).filter(isOwned);
  const volumes = (await listItems(client, 'volumes')).filter(
    (one) => isOwned(one) || volumesOfApp(app).includes(one.metadata.name),
  );
  const repository = repositoryNote(await listItems(client, 'repositories'), app.name);
  const kept = [
    ...[...volumes, ...targets].map(({ kind, metadata }) => ({ kind, name: metadata.name })),
    ...named(
      'Secret',
      members.flatMap(({ spec }) => [...secretsOf(spec)]),
    ),
    ...named(
      'Setting',
      members.flatMap(({ spec }) => [...settingsOf(spec)]),
    ),
  ];
  const deleted = [...members, ...routes].map(({ kind, metadata }) => objectName(kind, metadata.name));
  const nodes = new Set(
    [...app.services, ...app.jobs.map(asService)].flatMap(activeBindings).map(({ node }) => node),
  );
  const users = new Set(members.map(serviceNameOfMember));
  const unused = volumes.filter((one) => isOwned(one) && one.status.usedBy.every((user) => users.has(user)));
  const commands = unused.map(({ metadata }) => `orion delete volume ${metadata.name}`);
  const guests = guestsOf(app, await listItems(client, 'services'));
  const stops = guests.length === 0 ? '' : `, stops ${guests.join(', ')} in its network or namespaces`;
  return {
    consequence: `this deletes the app ${app.name} (${deleted.join(', ')})${repository?.before ?? ''}${stops}, and keeps its data`,
    kept,
    notes: [
      kept.length > 0 &&
        `these stay, for its next start: ${kept.map(({ kind, name }) => objectName(kind, name)).join(', ')}`,
      nodes.size > 0 && `its data outside volumes stays on ${[...nodes].join(', ')}`,
      commands.length > 0 && `to delete its volumes, too: ${commands.join(' && ')}`,
      repository?.after,
    ].filter((note) => typeof note === 'string'),
  };
}

function repositoryNote(
  repositories: readonly Repository[],
  app: string,
): { readonly before: string; readonly after: string } | undefined {
  if (repositories.some(({ metadata }) => metadata.name === app)) {
    return {
      before: `, pauses the repository ${app}`,
      after: `repository/${app} is paused: orion git resume ${app} deploys the app again, and orion git rm ${app} stops following it`,
    };
  }
  const preview = repositories.flatMap(({ status }) => status.deployments).find(({ owner }) => owner === app);
  return (
    preview && {
      before: ` until the next commit to ${preview.branch}`,
      after: `the next commit to ${preview.branch} deploys this preview again: delete the branch to remove it with its data`,
    }
  );
}
