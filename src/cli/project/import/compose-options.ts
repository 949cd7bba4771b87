// Converts the remaining keys of a Compose service, and reports those that have no equivalent.

import { isRaw, type Raw } from '../../../model/documents/raw.ts';
import { mapOf } from './compose-file.ts';
import { secondsOf, sizeOf, wordOf } from './compose-values.ts';
import { type ServiceDraft, shown } from './draft.ts';

/** Keys that are irrelevant here or converted elsewhere. */
const passedOver = new Set(
  (
    'image build command entrypoint environment env_file ports expose volumes secrets configs depends_on ' +
    'healthcheck deploy restart user working_dir scale stop_signal stop_grace_period mem_limit ' +
    'mem_reservation cpus pull_policy profiles container_name hostname domainname networks links tty ' +
    'stdin_open init logging develop annotations attach platform network_mode gpus labels'
  ).split(' '),
);

/** Hints for unsupported keys. */
const hints: Readonly<Record<string, string>> = {
  privileged:
    'a program that needs the whole machine runs as a process: source and command in place of image',
  cap_add: 'a program that needs more rights runs as a process: source and command in place of image',
  devices: 'a program that needs devices runs as a process: source and command in place of image',
  extra_hosts: 'write the addresses into env',
  dns: 'the DNS servers of the node apply',
  tmpfs: 'mount a directory of the node in /dev/shm',
  sysctls: 'set them on the nodes',
  ulimits: 'the limits of the agent apply',
};

const stopSignals = new Set(['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']);

export function setOptions(draft: ServiceDraft, value: Raw, isContainer: boolean): void {
  setNumber(draft, value);
  setRestart(draft, value);
  setResources(draft, value);
  setStop(draft, value);
  if (isContainer) setContainer(draft, value);
  else if (value['user'] !== undefined) {
    draft.say(`Left out: user ${shown(value['user'])}. The program runs as the user of its agent.`);
  }
  if (Object.keys(mapOf(value['labels'])).some((label) => label.startsWith('traefik.'))) {
    draft.say(
      'Labels for Traefik become spec.routes, such as { host: www.example.org, service: NAME, tls: auto }.',
    );
  }
  if (typeof value['network_mode'] === 'string' && /^(?:host|service:)/.test(value['network_mode'])) {
    draft.say(
      `network_mode: ${value['network_mode']}: without target in ports, a container uses the network of its node.`,
    );
  }
  for (const [key, given] of Object.entries(value)) {
    if (passedOver.has(key) || key.startsWith('x-') || given === null || given === false) continue;
    draft.say(`Left out: ${key} ${shown(given)}${hints[key] === undefined ? '' : `; ${hints[key]}`}`);
  }
}

function setNumber(draft: ServiceDraft, value: Raw): void {
  const { replicas = value['scale'], mode, placement } = mapOf(value['deploy']);
  if (mode === 'global') draft.set('everyNode', true);
  else if (typeof replicas === 'number') draft.set('replicas', Math.max(0, Math.trunc(replicas)));
  const { constraints } = mapOf(placement);
  if (Array.isArray(constraints) && constraints.length > 0) {
    draft.say(
      `Left out: placement ${shown(constraints)}. Label the nodes (orion node label), and write placement: { where: "disk = ssd" }`,
    );
  }
}

function setRestart(draft: ServiceDraft, value: Raw): void {
  const { condition } = mapOf(mapOf(value['deploy'])['restart_policy']);
  const policy = wordOf(condition ?? value['restart']);
  if (policy.startsWith('on-failure')) draft.set('restart', 'on-failure');
  else if (policy === 'none' || policy === 'no' || policy === 'false') draft.set('restart', 'never');
}

function setResources(draft: ServiceDraft, value: Raw): void {
  const { limits, reservations } = mapOf(mapOf(value['deploy'])['resources']);
  const most = mapOf(limits);
  const least = mapOf(reservations);
  const bounds = withoutAbsent({
    cpu: coresOf(most['cpus'] ?? value['cpus']),
    memory: sizeOf(most['memory'] ?? value['mem_limit']),
  });
  const resources = withoutAbsent({
    cpu: coresOf(least['cpus']),
    memory: sizeOf(least['memory'] ?? value['mem_reservation']),
    limits: Object.keys(bounds).length > 0 ? bounds : undefined,
  });
  if (Object.keys(resources).length > 0) draft.set('resources', resources);
  const devices = Array.isArray(least['devices']) ? least['devices'].filter(isRaw) : [];
  const gpus = devices.find(({ capabilities }) => JSON.stringify(capabilities ?? '').includes('gpu'));
  if (gpus !== undefined || value['gpus'] !== undefined) {
    const count = gpus?.['count'];
    draft.set('placement', { gpus: typeof count === 'number' ? count : 1 });
  }
}

function coresOf(given: unknown): number | undefined {
  const cores = Math.round(Number(given ?? 0) * 1_000) / 1_000;
  return cores > 0 ? cores : undefined;
}

function setStop(draft: ServiceDraft, value: Raw): void {
  const given = value['stop_signal'];
  const signal = typeof given === 'string' ? `SIG${given.replace(/^SIG/, '')}` : undefined;
  const seconds = secondsOf(value['stop_grace_period']);
  const stop = withoutAbsent({
    signal: signal !== undefined && stopSignals.has(signal) ? signal : undefined,
    graceSeconds: seconds === undefined ? undefined : Math.min(3_600, Math.ceil(seconds)),
  });
  if (Object.keys(stop).length > 0) draft.set('stop', stop);
}

function setContainer(draft: ServiceDraft, value: Raw): void {
  const { user, working_dir: directory, pull_policy: pull } = value;
  const { disable, test } = mapOf(value['healthcheck']);
  const options = withoutAbsent({
    pull: pull === 'always' || pull === 'never' ? pull : undefined,
    user: wordOf(user) || undefined,
    healthcheck: disable === true || String(test) === 'NONE' ? false : undefined,
  });
  if (Object.keys(options).length > 0) draft.set('container', options);
  if (typeof directory === 'string' && directory.startsWith('/')) draft.set('path', directory);
}

const withoutAbsent = (fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
