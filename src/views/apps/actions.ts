// The actions on a whole app: keys in the terminal UI, and buttons in the dashboard. Both offer all of them (test/tui/parity.test.ts).
//
// A1. An outcome has its app and its requests from the moment it was made, so a later selection cannot redirect it.

import type { OrionClient } from '../../client/client.ts';
import { failover } from '../../features/volumes/view-actions.ts';
import { membersOf } from '../../model/apps.ts';
import type { Volume } from '../../model/objects.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import type { Role } from '../../model/security/roles.ts';
import { activeUpdate } from '../../model/services/updates.ts';
import { oneVolumePerGroup } from '../../model/volumes/app-volumes.ts';
import { lacksFailoverSetting } from '../../model/volumes/policy.ts';
import { namesText } from '../explain/loss.ts';
import { raisedRole } from '../model/needed-role.ts';
import { type Option, type Outcome, say } from '../model/outcome.ts';
import { ask, choose, deleteKey, line, send, write } from '../model/questions.ts';
import { refOf } from '../model/refs.ts';
import { replicaName } from '../model/world.ts';
import { moveData } from '../volumes/move.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { leftOutNames } from './left-out.ts';
import { type AppSubject, hasUncopiedData } from './subject.ts';
import { blockerAmong } from './survival.ts';
import { updatableServices } from './update.ts';

/** These need more than a confirmation, so each UI has a form for them, on the plans of update.ts, undo.ts, restore.ts and protect-running.ts. */
export type AppForm = 'update' | 'undo' | 'restore' | 'protect';

export interface AppAction {
  /** Its command and its hint in the terminal UI. */
  readonly name: string;
  /** Of two actions with one key, the first that applies has it. */
  readonly key: string;
  readonly label: string;
  /** One line for the help. */
  readonly description: string;
  /** Default: `developer`. */
  readonly role?: (subject: AppSubject) => Role;
  /** Why it does not apply now. */
  readonly obstacle: (subject: AppSubject) => string | undefined;
  readonly run: AppForm | ((subject: AppSubject) => Outcome);
}

const namedMax = 12;

const unless = (applies: boolean, obstacle: string): string | undefined => (applies ? undefined : obstacle);

/** Any other change would end an update halfway. */
const whileUpdating = ({ app }: AppSubject): string | undefined =>
  unless(
    app.services.every((one) => activeUpdate(one) === undefined),
    'an update or an undo is in progress',
  );

const startedOf = ({ app }: AppSubject): readonly string[] =>
  app.services.filter(({ spec }) => spec.stopped !== true).map(({ metadata }) => metadata.name);

const whileStopped = (subject: AppSubject): string | undefined =>
  unless(startedOf(subject).length > 0, 'none of its services is started');

const withoutVolumes = ({ volumes }: AppSubject): string | undefined =>
  unless(volumes.length > 0, 'it has no volumes');

const whileNodeDown = ({ view, world }: AppSubject): string | undefined => {
  const node = view?.status.nodes.find((name) => world.nodes.get(name)?.status.state === 'down');
  return node && `${node} is down`;
};

const isStranded = ({ status }: Volume): boolean => status.outage !== undefined;

export const appActions: readonly AppAction[] = [
  {
    name: 'failover',
    key: 'F',
    label: 'Fail over',
    description: 'continue from its copy when its machine is lost',
    obstacle: ({ volumes }) => unless(volumes.some(isStranded), 'none of its volumes is unavailable'),
    run({ volumes, world }) {
      const [lead] = oneVolumePerGroup({ volumes: volumes.filter(isStranded) });
      return lead === undefined ? say('none of its volumes is unavailable') : failover(lead, world);
    },
  },
  {
    name: 'update',
    key: 'u',
    label: 'Update',
    description: 'look for newer images, try them on a copy of the data, and update',
    obstacle: (subject) =>
      whileUpdating(subject) ??
      unless(updatableServices(subject.app).length > 0, 'it has no image from a registry'),
    run: 'update',
  },
  {
    name: 'undo',
    key: 'U',
    label: 'Undo',
    description: 'undo its last change, or go back to the selected one, with or without its data',
    obstacle: (subject) =>
      whileUpdating(subject) ??
      unless(
        subject.app.services.some(({ status }) => status.revision > 1),
        'it has no earlier version',
      ),
    run: 'undo',
  },
  {
    name: 'restart',
    key: 'R',
    label: 'Restart',
    description: 'restart its services',
    obstacle: (subject) => whileUpdating(subject) ?? whileStopped(subject),
    run: (subject) =>
      confirmed('Restart', subject, (client, name) => client.restartApp(name), [
        `This restarts ${namesText(startedOf(subject), namedMax)}.`,
      ]),
  },
  {
    name: 'stop',
    key: 'O',
    label: 'Stop',
    description: 'stop its services and jobs, and keep its data',
    obstacle: whileStopped,
    run: (subject) =>
      confirmed('Stop', subject, (client, name) => client.stopApp(name), [
        `This stops ${namesText(startedOf(subject), namedMax)} until you start the app again. Its data stays.`,
        subject.app.jobs.length > 0 && 'Its jobs stop, too.',
      ]),
  },
  {
    name: 'start',
    key: 'O',
    label: 'Start',
    description: 'start what is stopped',
    obstacle: ({ app }) =>
      unless(
        app.services.some(({ spec }) => spec.stopped === true) ||
          app.jobs.some(({ status }) => status.stopped !== undefined),
        'it is not stopped',
      ),
    run: ({ app: { name } }) => send([write(`start ${name}`, (client) => client.startApp(name))]),
  },
  {
    name: 'shell',
    key: 's',
    label: 'Shell',
    description: 'open a shell in one of its services',
    obstacle: (subject) => unless(shellsOf(subject).length > 0, 'none of its services runs'),
    run(subject) {
      const [first, ...others] = shellsOf(subject);
      if (first !== undefined && others.length === 0) return first.outcome();
      return choose(`Shell in ${subject.app.name}`, [], shellsOf(subject));
    },
  },
  {
    name: 'move',
    key: 'M',
    label: 'Move',
    description: 'move it with its data to another machine',
    obstacle: (subject) =>
      unless(subject.volumes.length > 0, 'it has no volumes; set its `placement`, or drain its node') ??
      unless(!subject.volumes.some(isStranded), 'its data is unavailable; fail it over') ??
      unless(hasOtherNode(subject), 'no other node is ready') ??
      whileUpdating(subject),
    run: ({ app, volumes, world }) =>
      moveData(
        app.name,
        volumes.map(({ metadata }) => metadata.name),
        world,
      ),
  },
  {
    name: 'backup',
    key: 'b',
    label: 'Back up now',
    description: 'back up its volumes now',
    obstacle: (subject) =>
      withoutVolumes(subject) ??
      unless(
        subject.volumes.some(({ spec }) => spec.backup !== undefined),
        'it has no backup target; `orion target add NAME REPOSITORY` sets one',
      ),
    run: (subject) =>
      send([write(`back up ${subject.app.name}`, (client) => backUp(client, subject), String)]),
  },
  {
    name: 'restore',
    key: 'B',
    label: 'Restore',
    description: 'list its backups, copies and kept data; Enter restores one',
    role: () => 'readonly',
    obstacle: withoutVolumes,
    run: 'restore',
  },
  {
    name: 'protect',
    key: 'P',
    label: 'Protect',
    description: 'turn its directories into volumes that fail over by themselves',
    role: ({ app, view }) => (hasUncopiedData(app.services, view) ? 'admin' : 'developer'),
    obstacle: (subject) =>
      whileNodeDown(subject) ??
      unless(isProtectable(subject), 'it would not change whether the app survives'),
    run: 'protect',
  },
  {
    name: 'delete',
    key: deleteKey,
    label: 'Delete',
    description: 'delete it, and keep its data',
    obstacle: whileUpdating,
    run: deletion,
  },
];

/** The actions that start or move the app. */
const placing = new Set(['failover', 'start', 'move']);

export function roleOf({ name, role }: AppAction, subject: AppSubject): Role {
  const usual = role?.(subject) ?? 'developer';
  if (usual !== 'developer') return usual;
  const { app, volumes, world } = subject;
  const refs = [{ kind: 'App', name: app.name } as const, ...volumes.map(refOf)];
  return raisedRole(world, refs, placing.has(name) ? 'place' : 'change') ?? usual;
}

function confirmed(
  verb: string,
  { app: { name } }: AppSubject,
  request: (client: OrionClient, name: string) => Promise<unknown>,
  effects: readonly (string | false)[],
): Outcome {
  const lines = effects.flatMap((text) => (text === false ? [] : line(text)));
  return ask(`${verb} ${name}`, lines, [
    write(`${verb.toLowerCase()} ${name}`, (client) => request(client, name)),
  ]);
}

function deletion(subject: AppSubject): Outcome {
  const { app, volumes, world } = subject;
  const members = membersOf(app).map(({ metadata }) => metadata.name);
  const kept = volumes.map(({ metadata }) => volumeNamesIn(world).of(metadata.name));
  return confirmed('Delete', subject, (client, name) => client.deleteApp(name), [
    `This deletes ${namesText(members, namedMax)}, and the app's routes, alert rules and channels.`,
    `Its data, secrets and settings stay${volumes.length === 0 ? '' : `. You can delete these volumes afterwards: ${namesText(kept, namedMax)}`}.`,
    world.settings.get(pastedFormName(app.name))?.metadata.owner === app.name &&
      'Its pasted Compose file is deleted, too. Copy it first if you have no other copy.',
    world.objects.Repository.has(app.name) &&
      'Its repository is paused, so that the next commit does not bring it back.',
  ]);
}

/** The first running replica of each service. */
const shellsOf = ({ app, world }: AppSubject): readonly Option[] =>
  app.services.flatMap(({ metadata: { name: service } }) => {
    const replica = world.assignmentsOfService(service).find(({ status }) => status.state === 'running');
    if (replica === undefined) return [];
    const effects = [{ kind: 'shell', service, replica: replica.spec.index } as const];
    return { label: replicaName(replica), outcome: (): Outcome => ({ kind: 'do', effects }) };
  });

const hasOtherNode = ({ volumes, world }: AppSubject): boolean =>
  workersOf(world.nodes.values()).some(
    ({ metadata, status }) =>
      status.state === 'ready' && volumes.some((one) => one.status.node !== metadata.name),
  );

/** Resolves with the result, which names the data that it has left out. */
async function backUp(client: OrionClient, { app, world }: AppSubject): Promise<string> {
  let result = 'done';
  await client.appVolumes(app.name).backup({
    onStart({ skipped }) {
      const gaps = [...skipped.map((one) => volumeNamesIn(world).of(one)), ...leftOutNames(membersOf(app))];
      if (gaps.length > 0) result += `, except for ${namesText(gaps)}`;
    },
  });
  return result;
}

function isProtectable({ app, view, world }: AppSubject): boolean {
  const volumes = [...world.objects.Volume.values()];
  if (volumes.some(({ status }) => status.operation?.conversion?.app === app.name)) return false;
  const obstacles = view?.status.obstacles ?? [];
  return (
    hasUncopiedData(app.services, view) ||
    (blockerAmong(obstacles) === undefined &&
      obstacles.some(({ kind }) => kind === 'manual-failover') &&
      volumes.some(({ metadata, spec }) => metadata.owner === app.name && lacksFailoverSetting(spec)))
  );
}
