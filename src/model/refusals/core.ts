// The wording of the core's refusals (template.ts). An entry that starts in lower case is a phrase within another one.

import { keepsNoSecrets } from '../security/security.ts';
import { manyWritersHint, volumeInUse } from '../services/volumes.ts';
import { type Phrase, toNoun } from './template.ts';

const inviteHint = 'make another one with `orion cluster invite`';
const needsAdmin = 'This needs the role admin.';

const quote = (name: string): string => `"${name}"`;

const listSome = (count: number, items: readonly string[]): string =>
  items.join(', ') + (count > items.length ? ` and ${count - items.length} more` : '');

export const coreRefusals = {
  /** A text that apply shares with conditions, events or explanations, or that is only logged. It is not stored. */
  detail: (text: string) => text,
  'detail-omitted': () => 'the details were only in the first response',
  stale: (cause: Phrase) => `${cause}: plan again`,
  'other-term': (planned: number, term: number) => `it was decided in term ${planned}, and this is ${term}`,
  'internal-error': (index: number, command: string, error: Phrase) =>
    `internal error applying entry ${index} (${command}); state unchanged: ${error}`,
  'not-found': (kind: string, name: string) => `There is no ${kind} "${name}".`,
  'limit-reached': (kind: string, max: number) => `A cluster has at most ${max} ${toNoun(kind)}s.`,
  'too-many-file-keys': (max: number) =>
    `A cluster keeps at most ${max} versions of mounted files: mount directories instead of single files, or delete services.`,
  'too-many-network-names': (mebibytes: number) =>
    `The names on the shared networks of a cluster take at most ${mebibytes} MiB: remove aliases or networks, or delete services.`,
  'cannot-isolate': (app: string, node: string, problem: Phrase) =>
    `The app "${app}" runs on ${node}, which cannot enforce strict isolation, because ${problem}. Or move or stop the app first.`,
  'file-key-missing': () => 'The manifest mounts encrypted files that this cluster cannot open.',
  'other-owner': (kind: string) =>
    `A ${toNoun(kind)} belongs to another owner: rename it, or delete that one.`,
  'in-use': (kind: string, name: string, ...users: Phrase[]) =>
    `The ${toNoun(kind)} "${name}" is used by ${users.join(', and ')}: remove it there first.`,
  objects: (kind: string, count: number, ...names: string[]) =>
    `the ${toNoun(kind)}${count === 1 ? '' : 's'} ${listSome(count, names.map(quote))}`,
  'exists-already': () => 'It exists already, and If-None-Match asks that it does not.',
  'does-not-exist': () => 'It does not exist, and If-Match asks that it does.',
  'other-version': (version: string, expected: string) =>
    `Its resourceVersion is ${version}, not ${expected}.`,

  // Manifests.
  'service-listed-twice': () => 'A service is listed twice: give each a name of its own.',
  'settings-unusable': () =>
    'A service could not run with the current settings and secrets: fix the listed errors.',
  'service-never-starts': () => 'A service would wait forever: fix the listed errors.',
  'port-taken': () => 'A port is taken on every node: fix the listed errors.',
  'app-exists': (name: string) => `There is already an app "${name}": edit it, or choose another name.`,
  'precondition-needs-one': (level: number) =>
    level < 6
      ? 'If-Match and If-None-Match go with one service or job, and without prune. For a route, finish the upgrade first.'
      : 'If-Match and If-None-Match go with one service, job or route, and without prune.',
  'model-name-taken': () => 'A model name is taken: choose another one.',
  'rename-needs-prune': () => 'A new service would write to the data of one that is no longer listed.',
  'route-taken': () => 'Another route has this name, or this host and path: change or delete one of them.',
  'too-many-routes': (max: number) => `A cluster has at most ${max} routes: delete unused ones.`,
  'route-unusable': () => 'A route could not be served: fix the listed errors.',

  // Services and their rollouts.
  'service-autoscales': (name: string) =>
    `The load decides how many replicas the service "${name}" has: change min and max of its \`scale\`, or remove that.`,
  'service-on-every-node': (name: string) =>
    `The service "${name}" runs once on every node: to scale it, replace everyNode by replicas in its manifest.`,
  'service-publishes-range': (name: string) =>
    `The service "${name}" publishes a range of ports, which leads to one container: to scale it, list single ports instead.`,
  'model-external': (name: string) => `The model "${name}" runs outside the cluster, and has no replicas.`,
  'revision-current': (name: string, revision: number) =>
    `The service "${name}" is at revision ${revision}: restart it instead.`,
  'revision-unusable': (revision: number) =>
    `Revision ${revision} could not run with the current settings and secrets.`,
  'revision-port-taken': (revision: number) => `Revision ${revision} has a port that is taken on every node.`,
  'no-earlier-revision': (name: string) => `No earlier revision of the service "${name}" is kept.`,
  'service-stopped': (name: string) => `The service "${name}" is stopped: start it instead.`,
  'no-image-to-pull': (name: string) =>
    `The service "${name}" has no image to pull: restart it without --pull.`,
  'image-not-pulled': (name: string) =>
    `The image of "${name}" is built, not pulled: to build it on a newer base image, set container.pull to always and change one of dockerfile.args.`,
  'revision-not-kept': (name: string, revision: number, ...kept: number[]) =>
    `There is no revision ${revision} of the service "${name}". Kept revisions: ${kept.join(', ') || 'none'}.`,
  'no-rollout': (name: string) => `The service "${name}" has no rollout in progress.`,
  'no-canary': (name: string) => `The service "${name}" has no canary: its rollout continues automatically.`,
  'already-reverting': (name: string, revision: number) =>
    `The service "${name}" is already reverting to revision ${revision}.`,
  'cannot-revert': (name: string, cause: Phrase) => `The service "${name}" cannot go back: ${cause}.`,
  'no-complete-revision': () => 'no earlier revision was complete',
  'value-changed': (table: string, name: string, revision: number) =>
    `the ${table} "${name}" has changed since revision ${revision}`,

  // Placement.
  'too-many-app-members': (max: number) => `An app has at most ${max} services and jobs.`,
  'app-on-every-node': (name: string) => `A service of the app "${name}" cannot run on every node.`,
  'app-split': (name: string, service: string, node: string, ...others: Phrase[]) =>
    `The app "${name}" runs on one node, but ${service} has data on ${node}, and ${others.join(', and ')}.`,
  'data-on-node': (service: string, node: string) => `${service} on ${node}`,
  'app-not-moved': (app: string, cause: Phrase) => `The app "${app}" is not moved: ${cause}.`,
  'replica-not-moved': (name: string, index: number, cause: Phrase) =>
    `Replica ${index} of "${name}" is not moved: ${cause}.`,
  'no-such-node': (node: string) => `there is no node "${node}"`,
  'node-gone': (node: string) => `node "${node}" is gone`,
  misfit: (node: string, cause: Phrase) => `it does not fit node "${node}" (${cause})`,
  'replica-not-running': () => 'none of this revision runs',
  'replica-runs-alone': () => 'no other may run beside it',
  'no-such-replica': (service: string) => `service "${service}" has no such replica`,
  'slot-left': (assignment: string, index: number) => `"${assignment}" is not replica ${index} any more`,
  'slot-taken': (assignment: string, index: number) => `replica ${index} is "${assignment}" already`,
  'bound-elsewhere': (node: string) => `its data is on ${node}`,
  'must-end-first': (assignment: string) => `"${assignment}" has to end first`,
  'volume-suspends': (volume: string, operation: string) =>
    `the ${operation} of the volume ${volume} has to end first`,

  // Data on nodes.
  'unbind-every-node': (name: string) => `"${name}" runs on every node, so its replicas cannot move.`,
  'unbind-app-member': (name: string, app: string) =>
    `"${name}" runs with the app "${app}", whose replicas move only together.`,
  'bound-by-lost-volume': (name: string, volume: string) =>
    `Only the volume "${volume}" binds "${name}": see \`orion describe volume ${volume}\` for a failover or restore.`,
  'bound-by-volume': (name: string, volume: string, node: string) =>
    `"${name}" mounts the volume "${volume}", which is on ${node}. \`orion volume move ${volume} NODE\` moves both. To start without its data, mount a volume with another name.`,
  'bound-away-from-volume': (name: string, node: string, volume: string, home: string) =>
    `"${name}" would have its directories on ${node}, but has to run with the volume "${volume}", which is on ${home}. Run \`orion volume move ${volume} ${node}\` first, or copy the directories to ${home} and start it there.`,
  'bound-away-from-directory': (name: string, node: string, source: string, home: string) =>
    `"${name}" has its data on ${home}, where it would not find the files that ${source} has on ${node}. Copy them to ${home} and start it there, or copy its other directories to ${node} and run \`orion unbind ${name} --to ${node}\` first.`,
  'not-bound': (name: string) => `"${name}" is not bound to a node.`,
  'replica-not-bound': (name: string, index: number) =>
    `Replica ${index} of "${name}" is not bound to a node.`,
  'volume-busy': (name: string, operation: string) =>
    `The ${operation} of the volume "${name}" has not ended: wait for it.`,
  'volume-mounted': (name: string, ...users: string[]) => volumeInUse(name, users),
  'directory-shared': (name: string, directory: string) =>
    `Several replicas of the service "${name}" would write to the directory ${directory} of one node at once, which corrupts the data of most programs, such as databases. If the program is made for that, set its replicas in the manifest or Compose file.`,
  'lan-replicas': (name: string, address: string) =>
    `Only one container can have the address ${address}: give the service "${name}" one replica.`,
  'lan-taken': (name: string, address: string, kind: string, holder: string) =>
    `The ${toNoun(kind)} "${holder}" has the address ${address}: give the service "${name}" another one.`,
  'many-writers': (kind: string, name: string, volume: string) =>
    `Several ${kind === 'Job' ? 'runs or tasks' : 'replicas'} of the ${toNoun(kind)} "${name}" would write to the volume "${volume}" at once, which corrupts the data of most programs, such as databases. Allow only one; ${manyWritersHint(volume)}.`,
  'many-image-writers': (name: string, volume: string, path: string) =>
    `Several replicas of the service "${name}" would write to the volume "${volume}" at once, which corrupts the data of most programs, such as databases. Allow only one. To give each replica an empty ${path} of its own, run \`orion delete service ${name}\`, and start or apply it again with several replicas; the volume keeps its data.`,

  // Jobs.
  'job-unusable': () => 'A job could not run: fix the listed errors.',
  'too-many-runs': (name: string, max: number) =>
    `The job "${name}" has ${max} active runs: wait for them, or cancel some.`,
  'run-too-large': (bytes: number, max: number) =>
    `Input, variables and arguments of the run take ${bytes} bytes, above ${max}: pass a reference to the data instead.`,
  'run-ended': (name: string, state: string) =>
    `The run "${name}" has ${state} already: there is nothing to cancel.`,

  // Nodes.
  'label-from-agent': (node: string, key: string, value: string) =>
    `The label ${key}=${value} of "${node}" comes from its agent: start that without \`--label ${key}=${value}\`, or give the label another value.`,
  'node-being-removed': (name: string) => `node "${name}" is being removed`,
  'node-has-volumes': (name: string, ...volumes: string[]) =>
    `The node "${name}" has the volume${volumes.length > 1 ? 's' : ''} ${volumes.join(', ')}: run \`orion volume failover\`, \`orion volume restore\` or \`orion delete volume\` first, or \`orion node remove ${name} --force\`.`,
  'node-not-down': (name: string, state: string, _level: number) =>
    `The node "${name}" is ${state}, and only one that is down can be deleted: run \`orion node drain ${name} --wait\`, then stop its agent. \`orion node remove ${name} --force\` throws it out now.`,
  'node-is-witness': (name: string) => `"${name}" is a witness, and only votes: choose another node.`,
  'witness-without-peer': (name: string) =>
    `"${name}" has no peer, so it cannot vote: uninstall it, and join it with \`orion cluster invite --witness\`.`,
  'witness-last-node': (name: string) =>
    `"${name}" is the last node that can run apps: add another one first.`,
  'witness-needed-for-copy': (name: string, volume: string, needed: number, left: number) =>
    `The volume "${volume}" and its copies need ${needed} machines, and without "${name}" there would be ${left}: add a machine, or lower its \`copies\`.`,
  'witness-has-data': (name: string, service: string) =>
    `The service "${service}" has data on "${name}" that no drain moves: see \`orion why ${service}\`, and put the data into a volume, or run \`orion unbind ${service}\` to leave it behind.`,

  // Settings and secrets.
  'secret-name-reserved': () => 'That is not the name of a secret.',
  'too-many-secrets': (max: number) => `There are ${max} secrets: delete those that no service uses.`,
  'keys-replaced': () => 'The keys of the cluster were replaced meanwhile: set the secret again.',
  'hook-needs-secret': (name: string, job: string) =>
    `A hook of the job "${job}" uses "${name}" as its secret: remove that trigger first.`,
  'secrets-need-lock': keepsNoSecrets,
  'secret-needed': (name: string, kind: string, user: string) =>
    `The ${toNoun(kind)} "${user}" uses the secret "${name}": change or ${kind === 'Repository' ? 'remove' : 'delete'} it first.`,
  'value-unusable': (kind: string, name: string) =>
    `Services use the ${toNoun(kind)} "${name}", and could not run with this one.`,
  'value-generated': (kind: string, name: string) =>
    `The ${toNoun(kind)} "${name}" would be overwritten, but the cluster generated it: choose another name.`,
  'value-of-other-owner': (kind: string, name: string, owner: string) =>
    `The ${toNoun(kind)} "${name}" would be overwritten, but it does not belong to "${owner}": choose another name.`,

  // Tokens, invitations and the CA.
  'session-ended': () => 'This session has ended already.',
  'no-account': (email: string) =>
    `The email "${email}" is bound to no account. \`orion token ls --accounts\` lists those that are.`,
  'no-device': (id: string) => `There is no device "${id}". \`orion token ls --devices\` lists them.`,
  'too-many-devices': (max: number) =>
    `A cluster remembers at most ${max} devices: ask an admin to revoke unused ones.`,
  'token-not-invited': (name: string) =>
    `The token "${name}" was not created by an invitation: choose another name. Its holder logs in with the token, or with \`orion ui\`.`,
  'token-has-role': (name: string, role: string) =>
    `The token "${name}" has the role ${role}, which an invitation does not change: choose another name, or revoke it first.`,
  'token-has-lifetime': (name: string) =>
    `The token "${name}" exists, and an invitation does not change its lifetime: leave that out, or revoke it first.`,
  'token-expired': (name: string) => `The token "${name}" has expired: revoke it first.`,
  'token-exists': (name: string) =>
    `There is a token "${name}": choose another name, or revoke that one first.`,
  'too-many-tokens': (max: number) =>
    `A cluster has at most ${max} tokens: revoke unused ones with \`orion token revoke\`.`,
  'ca-exists': () => 'This cluster already has a CA: `orion cert status` shows it.',
  'too-many-invitations': (max: number) =>
    `${max} invitations are open: use them, or wait until they expire.`,
  'invitation-unknown': () =>
    `This invitation was used, has expired, or is of another cluster: ${inviteHint}.`,
  'invitation-expired': () => `This invitation has expired: ${inviteHint}.`,
  'invitation-used': () => `This invitation was used: ${inviteHint}.`,
  'invitation-for-agent': () =>
    'This invitation is for an agent alone: `orion cluster invite` makes one for a peer.',
  'invitation-for-witness': () =>
    'This invitation is for a witness, which needs a peer and an agent of one name.',
  'cluster-not-locking': (role: string, name: string) =>
    `This cluster is not being locked: the ${role} "${name}" joins with \`orion cluster join\`.`,
  'machine-key-unknown': (role: string, name: string) =>
    `The ${role} "${name}" with this key does not belong to the cluster: let it join again with \`orion cluster join\`.`,
  'no-credentials': (role: string, name: string) => `No ${role} "${name}" has credentials.`,
  'cluster-insecure': () =>
    'This cluster is insecure, and has no certificates: `orion cluster lock` protects it.',
  'tokens-too-old': (max: number, count: number, ...names: string[]) =>
    `A token outlives at most ${max} rotations. Replace and revoke these first, or end all earlier tokens with \`orion cert rotate --finish\`: ${listSome(count, names)}.`,
  'cluster-secret-changed': () => 'the cluster has another secret',
  'machine-joined': (role: string, name: string) => `another ${role} "${name}" has joined`,
  'machine-has-credentials': (role: string, name: string) => `${role} "${name}" has credentials`,
  'peers-changed': () => 'the peers or the secret of the cluster have changed',
  'secret-set': () => 'a secret was set meanwhile',

  // What needs the role admin (src/server/state/privileged.ts).
  'admin-command': (command: string) => `The command ${command} needs the role admin.`,
  'admin-object': (kind: string, name: string) =>
    `Changing the ${toNoun(kind)} "${name}" needs the role admin.`,
  'admin-setting': (name: string) => `The setting "${name}" configures the cluster. ${needsAdmin}`,
  'admin-secret': (name: string, user: Phrase) => `The secret "${name}" belongs to ${user}. ${needsAdmin}`,
  'admin-volume': (name: string) =>
    `The volume "${name}" has the data of a privileged service or job. ${needsAdmin}`,
  'admin-files': (name: string) =>
    `"${name}" would mount the stored files of a privileged service or job. ${needsAdmin}`,
  'cluster-itself': () => 'the cluster itself',
  'controls-restic': (target: string) =>
    `The backup target "${target}" and its secrets control restic, which runs as root. ${needsAdmin}`,
  'directs-peers': (channel: string) =>
    `The channel "${channel}" and its secrets decide where peers send alerts and secrets. ${needsAdmin}`,
  'serves-dashboard': (kind: string, name: string) =>
    `The ${toNoun(kind)} "${name}" ${kind === 'Route' ? 'serves' : 'is valid for'} the dashboard, which receives the tokens of administrators. ${needsAdmin}`,
  'serves-provider': (kind: string, name: string) =>
    `The ${toNoun(kind)} "${name}" matches the host of the provider in orion-oidc, which logs administrators in. ${needsAdmin}`,
  privileged: (kind: string, name: string, privilege: Phrase) =>
    `The ${toNoun(kind)} "${name}" ${privilege}, which can lead to root on its node. ${needsAdmin}`,
  'mounts-restricted': (protection: Phrase, setting: string) =>
    `${protection} Developers may mount from /srv, /mnt, /media and the directories in the setting ${setting}.`,
  'mount-not-granted': (protection: Phrase, directories: string) =>
    `${protection} An admin can open that path to all developers and repositories: orion setting set orion-mounts '${directories.replaceAll("'", `'\\''`)}'`,
  'secret-starts-job': (name: string, protection: Phrase) =>
    `The secret "${name}" starts a job through its webhook. ${protection}`,
  'queue-feeds-job': (name: string, protection: Phrase) =>
    `The messages of the queue "${name}" are the input of a job. ${protection}`,
  'may-move-app': (name: string, app: string, protection: Phrase) =>
    `This change of "${name}" can move the app "${app}". ${protection}`,
  'may-update-app': (name: string, protection: Phrase) =>
    `An automatic update of "${name}" stops its whole app. ${protection}`,
  'may-be-base-image': (protection: Phrase) =>
    `An admin pushed this image, and a build may use it. ${protection}`,
  'image-by-developer': (kind: string, name: string, privilege: Phrase, image: string) =>
    `The ${toNoun(kind)} "${name}" ${privilege}, but a developer pushed its image ${image}. Push it as admin, or delete it to use a registry.`,
  'has-devices': () => 'has devices',
  'takes-subnet': (subnet: string) => `takes the subnet ${subnet}`,
  'joins-engine-network': (network: string) => `joins the engine's network ${network}`,
  'mounts-node-files': (target: string) => `has files of a node at ${target}`,
  'mounts-with-options': (source: string) => `mounts ${source} with optional, relabel or propagation`,
  'sets-option': (option: string) => `sets container.${option}`,
  'raises-ulimit': (ulimit: string, max: number) => `raises container.ulimits.${ulimit} above ${max}`,
  mounts: (source: string) => `mounts ${source}`,
  'is-provider': () => 'belongs to the provider in orion-oidc',
  'uses-admin-secret': (user: Phrase) => `uses a secret of ${user}`,
  'reaches-privilege': (privilege: Phrase, ...path: Phrase[]) => [...path, privilege].join(' that '),
  'mounts-admin-volume': (name: string) => `mounts the volume "${name}" of a privileged service or job`,
  'shares-namespace': (name: string) => `shares a namespace with "${name}"`,
  'shares-volume': (name: string, volume: string) => `shares the volume "${volume}" with "${name}"`,
  'calls-webhook': (name: string) => `has the secret of the webhook of "${name}"`,
  'passes-output': (name: string) => `passes its output to "${name}"`,
  'is-connected': (name: string) => `is connected to "${name}"`,
};
