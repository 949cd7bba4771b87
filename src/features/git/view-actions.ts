// The actions on followed repositories.

import type { KindAction } from '../../views/kinds/kind-view.ts';
import { deleteAction, send, write } from '../../views/model/questions.ts';
import type { Repository } from './schema.ts';

export const repositoryActions: readonly KindAction<Repository>[] = [
  {
    key: 'r',
    hint: 'sync',
    description: 'look for a new commit now',
    role: 'developer',
    label: ({ spec }) => (spec.paused ? undefined : 'Sync'),
    run: (names) =>
      send(names.map((name) => write(`sync repository/${name}`, (client) => client.repository(name).poll()))),
  },
  {
    key: 'P',
    hint: 'pause',
    description: 'pause or resume its deployments',
    role: 'developer',
    label: ({ spec }) => (spec.paused ? 'Resume' : 'Pause'),
    urgentHint: ({ spec }) => (spec.paused ? 'resume' : undefined),
    run(names, world) {
      const verb = world.objects.Repository.get(names[0])?.spec.paused === true ? 'resume' : 'pause';
      return send(
        names.map((name) => write(`${verb} repository/${name}`, (client) => client.repository(name)[verb]())),
      );
    },
  },
  deleteAction('Repository', () => 'its services keep running, its previews stop, and all volumes stay'),
];
