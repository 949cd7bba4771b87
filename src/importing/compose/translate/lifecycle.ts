// How many replicas of a service run, in which order services start, and when they are replaced and restarted.

import { levelIn } from '../../../model/network/stack-facts.ts';
import { composeDefaultsLabel } from '../../../model/services/compose-defaults.ts';
import { joinedServiceOf, sharesPorts } from '../../../model/services/container-options.ts';
import { waitForLevel } from '../../../model/services/dependencies.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { isOnEveryNode } from './every-node.ts';

const completion = 'service_completed_successfully';

interface Dependency {
  readonly title: string;
  readonly condition: string;
  readonly isRequired: boolean;
  /** The service is restarted after an update or a restart of this one. */
  readonly restarts: boolean;
  readonly field: Field;
}

/** `links` and `volumes_from` imply a dependency. So does a joined namespace, but orion knows that itself. */
function dependenciesOf(service: Field): readonly Dependency[] {
  const implied = ['links', 'volumes_from']
    .flatMap((key) => (service.get(key)?.items() ?? []).map((field) => ({ key, field })))
    .filter(({ field }) => !field.text().startsWith('container:'))
    .map(({ key, field }) => ({
      title: field.text().split(':')[0] ?? '',
      condition: 'service_started',
      isRequired: true,
      restarts: key === 'links',
      field,
    }));
  const written = (service.get('depends_on')?.entries() ?? []).map(([title, field]) => ({
    title,
    condition: field.get('condition')?.text() ?? 'service_started',
    isRequired: field.get('required')?.flag() ?? true,
    restarts: field.get('restart')?.flag() ?? false,
    field,
  }));
  return [...new Map([...implied, ...written].map((one) => [one.title, one])).values()];
}

/** The titles of the services that others wait for until they have ended. Throws INVALID for a cycle. */
export function oneShotStepsOf({ project }: App): ReadonlySet<string> {
  const all = new Map([...project.services].map(([title, service]) => [title, dependenciesOf(service)]));
  const done = new Set<string>();
  const visit = (title: string, chain: readonly string[]): void => {
    for (const next of done.has(title) ? [] : (all.get(title) ?? [])) {
      const path = [...chain, next.title];
      if (chain.includes(next.title))
        throw next.field.error(`these services wait for each other: ${path.join(', ')}`);
      visit(next.title, path);
    }
    done.add(title);
  };
  for (const title of all.keys()) visit(title, [title]);
  const awaited = [...all.values()].flat().filter(({ condition }) => condition === completion);
  const ending = project.template === undefined ? [] : [...project.services].filter(([, one]) => ends(one));
  return new Set([...awaited.map(({ title }) => title), ...ending.map(([title]) => title)]);
}

/** A template of Coolify excludes such a service from the status of its app. */
const ends = (service: Field): boolean =>
  service.get('exclude_from_hc')?.flag() === true &&
  /^(?:no|false)$/.test(service.get('restart')?.text() ?? '');

export function setLifecycle(member: Member, app: App, steps: ReadonlySet<string>): void {
  const { title, service, draft } = member;
  const counts = [service.get('scale'), service.get('deploy')?.get('replicas')].map((field) =>
    field?.number(),
  );
  const replicas = counts.find((count) => count !== undefined);
  if (replicas !== 1) draft.set('replicas', replicas);
  const mode = service.get('deploy')?.get('mode')?.text() ?? 'replicated';
  if (mode !== 'replicated' && !isOnEveryNode(member))
    draft.say(`Left out: deploy.mode: ${mode}. An app runs on one node.`);
  setUpdateOrder(member, replicas ?? 1);
  setFailureAction(member);
  if (app.storage.services.length > 0)
    draft.label(composeDefaultsLabel, restartPolicyOf(service) === undefined ? 'restart' : '');
  setRestart(member, app, steps.has(title));
  setDependencies(member, app);
  setConditions(member, app);
}

function setUpdateOrder({ service, draft, container }: Member, replicas: number): void {
  const field = service.get('deploy')?.get('update_config')?.get('order');
  const order = field?.text();
  if (field !== undefined && order !== 'stop-first' && order !== 'start-first')
    throw field.error(`"${order}" is not an update order: write stop-first or start-first`);
  if (order === 'start-first') {
    if (sharesPorts({ container }))
      draft.say('It has no network of its own, so an update stops it first, despite start-first.');
  } else if (replicas <= 1) draft.set('rollout', { strategy: 'recreate' });
  else if (order === 'stop-first') draft.set('rollout', { surge: 0, unavailable: 1 });
}

function setFailureAction({ service, draft }: Member): void {
  const action = service.get('deploy')?.get('update_config')?.get('failure_action')?.text();
  if (action === 'rollback') {
    draft.set('rollout', { ...(draft.get('rollout') as object | undefined), onFailure: 'revert' });
    draft.say(
      'With failure_action: rollback, a failed rollout returns to the earlier image, even if the new one has migrated the data.',
      'rollout',
    );
  } else if (action !== undefined) draft.note(`Left out: deploy.update_config.failure_action: ${action}`);
}

function restartPolicyOf(service: Field): string | undefined {
  const short = service.get('restart')?.text();
  const long = service.get('deploy')?.get('restart_policy');
  return long?.get('condition')?.text() ?? short ?? (long && 'any');
}

function setRestart({ service, draft, container }: Member, { project, storage }: App, isStep: boolean): void {
  const written = restartPolicyOf(service);
  const isOff = written === undefined || /^(?:no|none|false|)$/.test(written);
  // Coolify adds `unless-stopped`. A service keeps the policy that 0.4.0 gave it as a template, because a change would restart it.
  const known = storage.serviceNamed(draft.name);
  const ofTemplate = written === undefined ? 'always' : 'on-failure';
  const keepsPolicy =
    project.wasTemplate && known !== undefined && (known.restart ?? ofTemplate) === ofTemplate;
  const staysEnded = project.template === undefined && !keepsPolicy;
  if (isStep) {
    draft.set('restart', 'never');
    draft.note(
      'A one-shot step: the services that depend on it start once it has exited with status 0.',
      'restart',
    );
    if (!isOff)
      draft.say(`Left out: restart: ${written}. If it fails: orion restart ${draft.name}`, 'restart');
  } else if (written === undefined) {
    if (staysEnded) draft.set('restart', 'on-failure');
    const when = staysEnded ? 'unless it exits with status 0' : 'whenever it exits';
    draft.note(`It has no restart policy in Compose. orion restarts it ${when}.`);
  } else if (isOff || written.startsWith('on-failure')) {
    draft.set('restart', 'on-failure');
    // An empty policy is usually a variable that is not set.
    if (isOff && written !== '' && staysEnded) {
      container['retry'] = false;
      draft.info(
        `Compose has "restart: ${written}". orion restarts it only if it was interrupted.`,
        'restart',
      );
    } else if (written !== 'on-failure') {
      draft.info(`Compose has "restart: ${written}". orion restarts it after every failure.`, 'restart');
    }
  } else if (!['always', 'unless-stopped', 'any'].includes(written)) {
    throw (service.get('restart') ?? service).error(
      `"${written}" is not a restart policy: write always, unless-stopped, on-failure or "no"`,
    );
  }
}

function setDependencies(member: Member, { project, members }: App): void {
  const { service, draft } = member;
  const dependencies = dependenciesOf(service);
  const names = dependencies.flatMap(({ title, isRequired, field }) => {
    const other = members.get(title);
    if (other === undefined) {
      const profile = project.inactive.get(title)?.[0];
      if (isRequired && !project.services.has(title)) {
        throw field.error(
          profile === undefined
            ? `there is no service "${title}"`
            : `"${title}" runs only with --profile ${profile}`,
        );
      }
      draft.add(isRequired ? 'check' : 'note', `It does not wait for ${title}, which is left out.`);
      return [];
    }
    return [other.draft.name];
  });
  if (names.length > 0) draft.set('dependsOn', names);
  const restarting = dependencies.flatMap(({ title, restarts }) => {
    const other = restarts ? members.get(title) : undefined;
    if (other === undefined) return [];
    if (![member, other].some(isOnEveryNode)) return other.draft.name;
    draft.note(`It is not restarted with ${title}, since one of the two runs on every node.`, 'dependsOn');
    return [];
  });
  if (restarting.length === 0) return;
  draft.set('restartWith', restarting);
}

/** `dependsOn` alone waits for health, or for the end of a step. */
function setConditions({ service, draft }: Member, { members, cluster }: App): void {
  if (levelIn(cluster?.stacks) < waitForLevel) return;
  const joined = ['network_mode', 'pid', 'ipc']
    .flatMap((key) => joinedServiceOf(service.get(key)?.text() ?? '') ?? [])
    .map((title) => ({ title, condition: 'service_started', isRequired: true }));
  const dependencies = new Map([...joined, ...dependenciesOf(service)].map((one) => [one.title, one]));
  const conditions = [...dependencies.values()].flatMap(({ title, condition, isRequired }) => {
    const name = members.get(title)?.draft.name;
    if (name === undefined || (isRequired && condition !== 'service_started')) return [];
    return [[name, condition === 'service_started' ? 'started' : 'settled'] as const];
  });
  if (conditions.length > 0) draft.set('waitFor', Object.fromEntries(conditions));
}
