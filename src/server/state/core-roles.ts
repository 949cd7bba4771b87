// The roles of the commands that belong to no feature (command-roles.ts). What a command changes is checked, too (change-roles.ts).

import type { CommandBody, FeatureCommand, Manifest } from '../../model/command.ts';
import { overlapOf, serviceNameOf } from '../../model/jobs/jobs.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { isAdminSetting } from '../../model/security/privileges.ts';
import { namesWithData } from './apply/bind-to.ts';
import { reasonForValue } from './change-roles.ts';
import { type CommandRoles, type Rule } from './command-roles.ts';
import { firstOf, type Privileges } from './privileged.ts';

type Named = { readonly name: string };

const service: Rule<Named> = ({ name }, privileges) => privileges.protectionOfNamed([name]);

const app: Rule<Named> = ({ name }, privileges) => privileges.protectionOfPlace(name);

/** `bindTo` needs the same role as `orion unbind --to`, for each service or job that has no binding yet. */
const bindsApp: Rule<{ readonly manifests: readonly Manifest[] }> = ({ manifests }, privileges) =>
  firstOf(namesWithData(manifests), (name) =>
    privileges.ownerNamed(name)?.status.bindings === undefined
      ? privileges.protectionOfPlace(name)
      : undefined,
  );

const job = (name: string | undefined, privileges: Privileges): Reason | undefined =>
  name === undefined ? undefined : privileges.protectionOfNamed([serviceNameOf(name)]);

/** The success of a run starts its followers later, so it does not matter whether they are active now. */
export const replacesRun: Rule<Named> = ({ name }, privileges) => {
  const row = privileges.rows.get('job', name);
  return firstOf(row === undefined ? [] : privileges.startedWith(row), (one) =>
    overlapOf(one.spec) === 'replace' && (one !== row || one.status.active > 0)
      ? privileges.protectionOf(one)
      : undefined,
  );
};

const setting: Rule<Named> = ({ name }, { rows }) =>
  isAdminSetting(name, rows.get('setting', name)) ? ['admin-setting', name] : undefined;

export const coreRoles: CommandRoles<Exclude<CommandBody, FeatureCommand>> = {
  'manifest.apply': {
    manifests: 'developer',
    prune: 'developer',
    candidates: 'developer',
    fileKeys: 'developer',
    origins: () => ['admin-command', 'manifest.apply with origins'],
    values: 'developer',
    isNew: 'developer',
    bindTo: bindsApp,
  },
  'service.scale': { name: service, replicas: 'developer' },
  'service.undo': { name: service, revision: 'developer' },
  'service.restart': { name: service, pull: 'developer' },
  'service.stop': { name: service },
  'service.start': { name: service },
  'service.move': { name: app, index: 'developer', node: 'developer' },
  'service.unbind': { name: app, index: 'developer', node: 'developer' },
  'service.rollout': { name: service, action: 'developer' },
  'service.delete': { name: service },
  // A developer may run a privileged job as it is, unless that cancels a run.
  'job.run': {
    name: replacesRun,
    env: ({ name, env = {} }, privileges) =>
      Object.keys(env).length > 0 ? job(name, privileges) : undefined,
    args: ({ name, args = [] }, privileges) => (args.length > 0 ? job(name, privileges) : undefined),
    input: ({ name, input }, privileges) => (input?.data === '' ? undefined : job(name, privileges)),
  },
  'job.delete': { name: 'developer' },
  'run.cancel': {
    name: ({ name }, privileges) => job(privileges.rows.get('run', name)?.spec.job, privileges),
  },
  'route.delete': { name: 'developer' },
  'setting.put': { name: setting, data: 'developer', staged: 'developer' },
  'setting.delete': { name: setting },
  'secret.put': {
    // The client chooses the version, so new content need not change the object.
    sealed: ({ sealed }, privileges) => reasonForValue(privileges, 'Secret', sealed.name),
    bytes: 'developer',
    staged: 'developer',
  },
  'secret.delete': { name: 'developer' },
  'session.end': { token: 'developer', session: 'developer' },
  'device.add': { token: 'developer', device: 'developer' },
  'device.use': 'peer',
  'device.revoke': { token: 'developer', id: 'developer' },
  'phone.offer': 'peer',
  'phone.add': 'peer',
  'account.bind': 'peer',
  'account.unbind': 'admin',
  'invitation.create': 'admin',
  'invitation.use': 'peer',
  'token.create': 'admin',
  'token.delete': 'admin',
  'node.delete': 'admin',
  'node.schedule': 'admin',
  'node.drain': 'admin',
  'node.label': 'admin',
  'node.trust': 'admin',
  'node.witness': 'admin',
  'leadership.moved': 'admin',
  'invite.create': 'admin',
  'security.lock': 'admin',
  'security.rotate': 'admin',
  'security.forget': 'admin',
  'machine.remove': 'admin',
  'security.found': 'peer',
  'secret.reseal': 'peer',
  'machine.join': 'peer',
  'machine.admit': 'peer',
  'machine.restore': 'peer',
  'machine.renew': 'peer',
};
