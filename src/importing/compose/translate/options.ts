// The options of a container that pass to the engine as they are, its devices, and its resources.

import { resolve } from '../../../lib/posix-path.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import type { Device } from '../../../model/services/container-schema.ts';
import type { Field } from '../load/field.ts';
import { type App, type Member, withoutAbsent } from './app.ts';
import { joinedTitle, namespaceKeys, outsideContainerOf, serviceWithContainer } from './members.ts';
import { isOptional } from './optional.ts';
import { sizeOf } from './units.ts';

const flag = (field: Field): true | undefined => field.flag() || undefined;
const texts = (field: Field): readonly string[] => field.texts();

const mapOf =
  (read: (field: Field) => unknown) =>
  (field: Field): unknown =>
    withoutAbsent(Object.fromEntries(field.entries().map(([key, value]) => [key, read(value)])));

const ulimit = (field: Field): unknown =>
  field.content instanceof Map
    ? { soft: field.get('soft')?.number(), hard: field.get('hard')?.number() }
    : field.number();

const securityOption = (field: Field): string =>
  field
    .text()
    .replace(
      /^seccomp[=:](?!unconfined$|builtin$)(.+)/,
      (_, file: string) => `seccomp=${resolve(field.place.origin.directory, file)}`,
    );

/** By the key of Compose: the name of the option, and how its value is read. */
const options: Readonly<Record<string, readonly [string, (field: Field) => unknown]>> = {
  user: ['user', (field) => field.text() || undefined],
  group_add: ['groups', texts],
  cap_add: ['capAdd', texts],
  cap_drop: ['capDrop', texts],
  privileged: ['privileged', flag],
  security_opt: ['securityOptions', (field) => field.items().map(securityOption)],
  sysctls: ['sysctls', mapOf((field) => field.text())],
  ulimits: ['ulimits', mapOf(ulimit)],
  shm_size: ['shmSize', sizeOf],
  read_only: ['readOnly', flag],
  init: ['init', flag],
  tty: ['tty', flag],
  stdin_open: ['stdin', flag],
};

/** These exist from feature level 6 on, and only for the values that match. Others stay unread, and so get a comment. */
const newOptions: Readonly<Record<string, readonly [string, RegExp]>> = {
  runtime: ['runtime', /^(?:io\.containerd\.)?(runc)(?:\.v2)?$/],
  userns_mode: ['userns', /^(host)$/],
  cgroup: ['cgroup', /^(host)$/],
  uts: ['uts', /^(host)$/],
};

/** Modes of namespaces that every container of an app has anyway. */
const usualModes = new Set(['', 'bridge', 'default', 'private', 'shareable']);

export function setOptions(member: Member, app: App): void {
  const { project, members } = app;
  const { service, draft, container } = member;
  for (const [key, option] of Object.entries(namespaceKeys)) {
    const mode = service.get(key)?.text() ?? '';
    const outside = outsideContainerOf(project, mode);
    const owner =
      members.get(joinedTitle(project, mode) ?? '')?.draft.name ?? serviceWithContainer(outside, app);
    if (owner !== undefined) container[option] = `service:${owner}`;
    // See `LoadOptions.isPlan`.
    else if (outside !== undefined) container[option] = option === 'network' ? 'none' : undefined;
    else if (mode === 'host' || (mode === 'none' && option === 'network')) container[option] = mode;
    else if (mode !== '')
      draft.add(
        usualModes.has(mode) ? 'note' : 'check',
        `Left out: ${key}: ${mode}. The default of an app applies.`,
      );
  }
  for (const [key, [option, read]] of Object.entries(options)) {
    const field = service.get(key);
    container[option] = field && read(field);
  }
  if (
    service
      .get('security_opt')
      ?.items()
      .some((item) => securityOption(item).startsWith('seccomp=/'))
  ) {
    draft.say(
      'Its seccomp profile is not uploaded: its node needs the file at this path.',
      'container',
      'securityOptions',
    );
  }
  if (levelIn(app.cluster?.stacks) >= 6) setNewOptions(member);
  setResources(member);
  setDevices(member, app);
}

function setNewOptions({ service, container }: Member): void {
  for (const [key, [option, pattern]] of Object.entries(newOptions)) {
    const field = service.get(key);
    container[option] = typeof field?.content === 'string' ? pattern.exec(field.content)?.[1] : undefined;
    if (container[option] !== undefined) field?.accept();
  }
  container['deviceRules'] = service.get('device_cgroup_rules')?.texts();
}

const coresOf = (field: Field | undefined): number | undefined =>
  (field && Math.round(field.number() * 1_000) / 1_000) || undefined;

function setResources({ service, draft }: Member): void {
  const resources = service.get('deploy')?.get('resources');
  const [most, least] = [resources?.get('limits'), resources?.get('reservations')];

  const limits = withoutAbsent({
    cpu: coresOf(most?.get('cpus') ?? service.get('cpus')),
    memory: sizeOf(most?.get('memory') ?? service.get('mem_limit')),
  });
  const memory = sizeOf(least?.get('memory') ?? service.get('mem_reservation'));
  draft.set('resources', withoutAbsent({ cpu: coresOf(least?.get('cpus')), memory, limits }));
}

/** A name of the Container Device Interface, such as `nvidia.com/gpu=all`. */
const gpuName = /^[\w.-]+\/gpu=/;

function setDevices(member: Member, app: App): void {
  const { service, draft, placement } = member;
  /** The GPUs that it asks for: numbers of them, and their names. */
  const wanted: (number | string)[] = [];
  const devices = (service.get('devices')?.items() ?? []).flatMap((device): (string | Device)[] => {
    const source = device.get('source')?.text() ?? '';
    const target = device.get('target')?.text() ?? source;
    const permissions = device.get('permissions')?.text() ?? 'rwm';
    if (!permissions.includes('w'))
      draft.say(`It may also write to ${source}, unlike in Compose.`, 'devices');
    else if (permissions.length < 3) draft.note(`It has the permissions rwm for ${source}.`, 'devices');
    if (gpuName.test(source)) wanted.push(source.replace(gpuName, ''));
    else if (!source.startsWith('/dev/'))
      draft.todo(`Left out: the device ${source}, which is not below /dev.`);
    else {
      const [from, to] = [resolve('/', source), resolve('/', target)];
      if (isOptional(member, app, from)) return [{ source: from, target: to, optional: true }];
      return [from === to ? from : { source: from, target: to }];
    }
    return [];
  });
  if (devices.length > 0) draft.set('devices', devices);
  const reserved =
    service.get('deploy')?.get('resources')?.get('reservations')?.get('devices')?.items() ?? [];
  const requests = reserved.filter((request) => /gpu|nvidia/.test(JSON.stringify(request)));
  for (const request of [...(service.get('gpus')?.items() ?? []), ...requests]) {
    const count = request.get('count')?.text() ?? 'all';
    wanted.push(...(request.get('device_ids')?.texts() ?? [/^\d+$/.test(count) ? Number(count) : 'all']));
    request.get('driver')?.accept();
    const capabilities = request.get('capabilities')?.texts() ?? [];
    const others = capabilities.filter((one) => one !== 'gpu').join(', ');
    if (others !== '')
      draft.say(`Left out: the GPU capabilities ${others}. Set NVIDIA_DRIVER_CAPABILITIES in env.`);
  }
  const runtime = service.get('runtime');
  if (runtime?.content === 'nvidia') {
    runtime.accept();
    if (wanted.length === 0) wanted.push('all');
  }
  const gpus = wanted.reduce<number>((sum, one) => sum + (typeof one === 'number' ? one : 1), 0);
  if (gpus === 0) return;
  const known = app.storage.serviceNamed(draft.name);
  // The projects of a host often use one GPU, and only the first of them would get it as a whole.
  if (gpus === 1 && (known === undefined ? app.adapts : known.sharesGpu === true)) {
    draft.set('resources', { ...(draft.get('resources') as object | undefined), gpuMemory: '1Mi' });
    return draft.info("It uses one of its node's GPUs, which other services may share.", 'resources');
  }
  placement['gpus'] = gpus;
  const named = wanted.filter((one) => typeof one === 'string').join(', ');
  const instead = named === '' ? '' : ` Compose asks for these: ${named}.`;
  draft.info(
    `orion chooses ${gpus} of its node's GPUs, and shares them with no other service.${instead}`,
    'placement',
  );
}
