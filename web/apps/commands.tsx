// The commands on a whole app. Each is one write, which changes all its members or none.

import type { OrionClient } from '../../src/client/client.ts';
import { type AppMembers, membersOf, volumesOfApp } from '../../src/model/apps.ts';
import { activeUpdate } from '../../src/model/services/updates.ts';
import { namesText } from '../../src/views/explain/loss.ts';
import { ask, line, send, write } from '../../src/views/model/questions.ts';
import type { Command } from '../actions/commands.ts';
import { settle } from '../actions/settle.tsx';
import { hasPastedCompose } from '../deploy/pasted.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { openUndo } from './undo.tsx';
import { hasRegistryImage, openUpdate } from './update.tsx';

const namedMax = 12;

export function appCommands(app: AppMembers): readonly Command[] {
  const { name, services, jobs } = app;
  // Any other change would end an update halfway.
  const isIdle = services.every((one) => activeUpdate(one) === undefined);
  const running = services.filter(({ spec }) => spec.stopped !== true).map(({ metadata }) => metadata.name);
  /** Asks first if it has `effects`. */
  const command = (
    label: string,
    request: (client: OrionClient) => Promise<unknown>,
    ...effects: (string | false)[]
  ): Command => {
    const writes = [write(`${label.toLowerCase()} ${name}`, request)];
    const lines = effects.flatMap((text) => (text === false ? [] : line(text)));
    return {
      label,
      run: () => settle(lines.length === 0 ? send(writes) : ask(`${label} ${name}`, lines, writes)),
    };
  };
  const volumes = volumesOfApp(app);
  const deletion = command(
    'Delete',
    (client) => client.deleteApp(name),
    `This deletes ${namesText(
      membersOf(app).map(({ metadata }) => metadata.name),
      namedMax,
    )}, and the app's routes, alert rules and channels.`,
    `Its data, secrets and settings stay${volumes.length === 0 ? '' : `. You can delete these volumes afterwards: ${namesText(volumes, namedMax)}`}.`,
    hasPastedCompose(store.world, name) &&
      'Its pasted Compose file is deleted, too. Copy it first if you have no other copy.',
    store.world.objects.Repository.has(name) &&
      'Its repository is paused, so that the next commit does not bring it back.',
  );
  const commands: readonly (Command | false)[] = [
    isIdle && services.some(hasRegistryImage) && { label: 'Update', run: () => openUpdate(app) },
    isIdle &&
      services.some(({ status }) => status.revision > 1) && { label: 'Undo', run: () => openUndo(app) },
    isIdle &&
      running.length > 0 &&
      command(
        'Restart',
        (client) => client.restartApp(name),
        `This restarts ${namesText(running, namedMax)}.`,
      ),
    (running.length < services.length || jobs.some(({ status }) => status.stopped !== undefined)) &&
      command('Start', (client) => client.startApp(name)),
    running.length > 0 &&
      command(
        'Stop',
        (client) => client.stopApp(name),
        `This stops ${namesText(running, namedMax)} until you start the app again. Its data stays.`,
        jobs.length > 0 && 'Its jobs stop, too.',
      ),
    isIdle && { ...deletion, isDestructive: true },
  ];
  return may('developer') ? commands.filter((one) => one !== false) : [];
}
