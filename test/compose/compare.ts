// Compares a parsed manifest with the project that Compose resolved. It uses no code of the import: each key of a Compose
// service is either equal to what the manifest stores, or a comment on that service or on the file names it.

import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Manifest, ManifestService } from '../../src/model/command.ts';
import { askedIn } from '../../src/model/manifest/manifest.ts';
import { servicePorts } from '../../src/model/network/published-ports.ts';
import type { Json, JsonMap } from './oracle.ts';

export interface Difference {
  readonly service: string;
  readonly key: string;
  readonly expected: unknown;
  readonly actual: unknown;
  readonly isCommented: boolean;
}

/** Stands for the files of a mount that travel with the app. */
export const readMounted = (path: string): { digest: string; bytes: number } => ({
  digest: `sha256:${createHash('sha256').update(path).digest('hex')}`,
  bytes: 1,
});

const mapOf = (value: Json | undefined): JsonMap => (value ?? {}) as JsonMap;
const listOf = (value: Json | undefined): readonly Json[] => (value ?? []) as readonly Json[];
const textOf = (value: Json | undefined): string =>
  typeof value === 'string' ? value : JSON.stringify(value ?? '');
const slug = (text: string): string =>
  text
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .replaceAll(/^-+|-+$/g, '');
const numberOf = (value: Json | undefined): number | undefined =>
  value === undefined ? undefined : Number(value);

/** Of a duration as Go prints it. */
function secondsOf(value: Json | undefined): number | undefined {
  const units: Readonly<Record<string, number>> = { h: 3_600, m: 60, s: 1, ms: 0.001 };
  const parts = [...textOf(value).matchAll(/([\d.]+)(ms|[hms])/g)];
  return value === undefined
    ? undefined
    : parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (units[unit] ?? 0), 0);
}

/** The comments above the first service, and those within each service, by its name. */
function commentsIn(text: string): ReadonlyMap<string, string> {
  const comments = new Map<string, string>();
  let [name, pending] = ['', ''];
  for (const line of text.split('\n')) {
    const comment = /^[\s-]*#(.*)/.exec(line)?.[1];
    if (comment !== undefined) pending += `${comment}\n`;
    else {
      name = /^ {0,2}\w/.test(line) ? '' : (/^ {4}- name: "?([\w-]+)/.exec(line)?.[1] ?? name);
      comments.set(name, (comments.get(name) ?? '') + pending);
      pending = '';
    }
  }
  return comments;
}

export function differencesOf(project: JsonMap, manifest: Manifest, text: string): readonly Difference[] {
  const comments = commentsIn(text);
  const owner = slug(textOf(project['name']));
  const nameOf = (title: string): string => (slug(title) === owner ? owner : `${owner}-${slug(title)}`);
  const services = Object.entries(mapOf(project['services']));
  const differences = services.flatMap(([title, given]) => {
    const found = manifest.services.find(({ name }) => name === nameOf(title));
    const said = `${comments.get('')}${comments.get(nameOf(title)) ?? ''}`;
    const comparison = new Comparison({ project, title, said, nameOf, service: mapOf(given) });
    return comparison.run(found);
  });
  const wanted = new Set(services.map(([title]) => nameOf(title)));
  const extra = manifest.services.filter(({ name, spec }) => !wanted.has(name) || spec.app !== owner);
  return [
    ...differences,
    ...extra.map(({ name }) => ({
      service: name,
      key: 'name',
      expected: undefined,
      actual: name,
      isCommented: false,
    })),
  ];
}

interface Subject {
  readonly project: JsonMap;
  readonly title: string;
  readonly service: JsonMap;
  /** The comments that may explain a difference. */
  readonly said: string;
  readonly nameOf: (title: string) => string;
}

type Spec = ManifestService['spec'];

const sameOptions = {
  user: 'user',
  hostname: 'hostname',
  cap_add: 'capAdd',
  cap_drop: 'capDrop',
  privileged: 'privileged',
  group_add: 'groups',
  sysctls: 'sysctls',
  security_opt: 'securityOptions',
  read_only: 'readOnly',
  init: 'init',
  ulimits: 'ulimits',
  dns: 'dns',
  dns_search: 'dnsSearch',
  tty: 'tty',
  stdin_open: 'stdin',
  device_cgroup_rules: 'deviceRules',
  userns_mode: 'userns',
  cgroup: 'cgroup',
  uts: 'uts',
} as const;

class Comparison {
  readonly #subject: Subject;
  readonly #differences: Difference[] = [];
  readonly #compared = new Set<string>();

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  run(found: ManifestService | undefined): readonly Difference[] {
    const { title, service } = this.#subject;
    if (found === undefined) this.#same('service', title, undefined, `Left out: ${title},`);
    else {
      this.#program(found.spec);
      this.#lifecycle(found.spec);
      this.#health(found.spec);
      this.#options(found.spec);
      this.#resources(found.spec);
      this.#network(found);
      this.#ports(found.spec);
      this.#mounts(found.spec);
      this.#rest(service, '');
    }
    return this.#differences;
  }

  /** The value at a path with dots, which now counts as compared. */
  #take(path: string): Json | undefined {
    this.#compared.add(path);
    return (
      path.split('.').reduce<Json | undefined>((value, key) => mapOf(value)[key], this.#subject.service) ??
      undefined
    );
  }

  /** `word`: what a comment must contain to explain a difference; NUL if no comment may. */
  #same(key: string, expected: unknown, actual: unknown, word = key): void {
    const plain = (value: unknown): unknown =>
      value === undefined ? value : JSON.parse(JSON.stringify(value));
    if (isDeepStrictEqual(plain(expected), plain(actual))) return;
    const { title, said } = this.#subject;
    this.#differences.push({ service: title, key, expected, actual, isCommented: said.includes(word) });
  }

  /** Each of `expected`, with the word that explains its absence. Nothing explains an item too many, unless `extra` does. */
  #sameItems(
    key: string,
    expected: ReadonlyMap<string, string>,
    actual: readonly string[],
    extra: (item: string) => string = () => '\0',
  ): void {
    for (const [item, word] of expected)
      this.#same(
        key,
        item,
        actual.find((one) => one === item),
        word,
      );
    for (const item of actual) if (!expected.has(item)) this.#same(key, undefined, item, extra(item));
  }

  #rest(map: JsonMap, prefix: string): void {
    for (const [key, value] of Object.entries(map)) {
      const path = `${prefix}${key}`;
      if (this.#compared.has(path) || value === null || key.startsWith('x-')) continue;
      const isPartly = [...this.#compared].some((one) => one.startsWith(`${path}.`));
      if (isPartly) this.#rest(mapOf(value), `${path}.`);
      else if (JSON.stringify(value) !== '{}') this.#same(path, value, undefined, key);
    }
  }

  #program(spec: Spec): void {
    const [image, build] = [this.#take('image'), mapOf(this.#take('build'))];
    if (spec.dockerfile === undefined) this.#same('image', image, spec.image);
    else if ('context' in build) {
      const { file, target, args = {} } = spec.dockerfile;
      this.#same('build.dockerfile', textOf(build['dockerfile']).replace(/^\.\//, ''), file);
      this.#same('build.target', build['target'], target);
      this.#same('build.args', mapOf(build['args']), args);
    }
    this.#same('working_dir', textOf(this.#take('working_dir') ?? '/'), spec.path);
    const entrypoint = this.#take('entrypoint');
    const words = [...listOf(entrypoint), ...listOf(this.#take('command'))];
    this.#same('command', words, [...(spec.command ?? []), ...spec.args], 'SERVICE_');
    this.#same('entrypoint', entrypoint !== undefined, spec.command !== undefined);
    // As the agent resolves them: only the escape of a reference is special.
    const actual = { ...spec.secrets?.env, ...spec.env };
    const expected = mapOf(this.#take('environment'));
    for (const name of new Set([...Object.keys(expected), ...Object.keys(actual)])) {
      const value = actual[name]?.replaceAll(/\$?\$\{settings\./g, (start) =>
        start.startsWith('$$') ? start.slice(1) : '\0',
      );
      const generated =
        /\$\{secrets\.|\.localhost/.exec(value ?? '') === null ? `Left out: ${name}` : 'SERVICE_';
      this.#same(`environment.${name}`, expected[name] ?? undefined, value, generated);
    }
    const pull = textOf(this.#take('pull_policy') ?? 'missing');
    this.#same('pull_policy', pull, spec.container?.pull ?? 'missing');
    const signal = this.#take('stop_signal');
    this.#same('stop_signal', `SIG${textOf(signal ?? 'TERM').replace(/^SIG/, '')}`, spec.stop.signal);
    this.#same('stop_grace_period', secondsOf(this.#take('stop_grace_period')) ?? 10, spec.stop.graceSeconds);
    this.#take('profiles');
  }

  #lifecycle(spec: Spec): void {
    const { project, title, nameOf } = this.#subject;
    this.#same('replicas', this.#take('deploy.replicas') ?? this.#take('scale') ?? 1, spec.replicas);
    this.#same('deploy.mode', this.#take('deploy.mode') ?? 'replicated', 'replicated');
    const isStep = Object.values(mapOf(project['services'])).some(
      (other) =>
        mapOf(mapOf(mapOf(other)['depends_on'])[title])['condition'] === 'service_completed_successfully',
    );
    const [short, long] = [this.#take('restart'), this.#take('deploy.restart_policy.condition')];
    const policy = textOf(long ?? short ?? 'no').replace(/^(unless-stopped|any)$/, 'always');
    this.#same('restart', policy.replace(/^(no|none)$/, 'never'), spec.restart);
    this.#same('one-shot step', isStep, spec.restart === 'never', '\0');
    const order = this.#take('deploy.update_config.order');
    const stopsFirst = spec.rollout?.strategy === 'recreate' || spec.rollout?.surge === 0;
    if (order !== undefined) this.#same('deploy.update_config.order', order === 'stop-first', stopsFirst);
    const joined = new Set([spec.container?.network, spec.container?.pid, spec.container?.ipc]);
    const needed = Object.keys(mapOf(this.#take('depends_on'))).filter(
      (other) => spec.dependsOn?.includes(nameOf(other)) === true || !joined.has(`service:${nameOf(other)}`),
    );
    this.#sameItems(
      'depends_on',
      new Map(needed.map((other) => [nameOf(other), `wait for ${other}`])),
      spec.dependsOn ?? [],
    );
  }

  #health({ health, container }: Spec): void {
    const [kind, ...words] = listOf(this.#take('healthcheck.test'));
    const isOff = this.#take('healthcheck.disable') === true || kind === 'NONE';
    this.#same('healthcheck.disable', isOff, container?.healthcheck === false);
    const command = kind === 'CMD' ? words : ['/bin/sh', '-c', ...words];
    this.#same(
      'healthcheck.test',
      isOff || kind === undefined ? undefined : command,
      health?.ready?.command,
      'SERVICE_',
    );
    this.#same('a live check', undefined, health?.live);
    if (isOff) this.#take('healthcheck');
    if (health?.ready === undefined) return;
    const { everySeconds = 5, timeoutSeconds = 2, failures = 3 } = health.ready;
    this.#same('healthcheck.interval', secondsOf(this.#take('healthcheck.interval')) ?? 30, everySeconds);
    this.#same('healthcheck.timeout', secondsOf(this.#take('healthcheck.timeout')) ?? 30, timeoutSeconds);
    this.#same('healthcheck.retries', this.#take('healthcheck.retries') ?? 3, failures);
    this.#same(
      'healthcheck.start_period',
      secondsOf(this.#take('healthcheck.start_period')) || 60,
      health.startSeconds ?? 60,
    );
  }

  #options({ container = {}, devices = [] }: Spec): void {
    for (const [key, option] of Object.entries(sameOptions))
      this.#same(key, this.#take(key), container[option]);
    if (container.runtime !== undefined) this.#same('runtime', this.#take('runtime'), container.runtime);
    this.#same('shm_size', numberOf(this.#take('shm_size')), container.shmSize);
    const hosts = listOf(this.#take('extra_hosts')).map((one) => textOf(one).replace('=', ':'));
    this.#same('extra_hosts', hosts.toSorted(), (container.extraHosts ?? []).toSorted());
    const labels = mapOf(this.#take('labels'));
    for (const name of new Set([...Object.keys(labels), ...Object.keys(container.labels ?? {})])) {
      this.#same(
        'labels',
        labels[name],
        container.labels?.[name],
        name.startsWith('traefik.') ? 'Traefik' : name,
      );
    }
    this.#take('label_file');
    const wanted = listOf(this.#take('devices'))
      .map(mapOf)
      .map(
        ({ source, target }) =>
          [
            `${textOf(source)} ${textOf(target)}`.replaceAll(/\/(?= |$)/g, ''),
            textOf(source).includes('/gpu=') ? 'GPU' : textOf(source),
          ] as const,
      );
    this.#sameItems(
      'devices',
      new Map(wanted),
      devices.map(({ source, target = source }) => `${source} ${target}`),
    );
  }

  #resources({ resources, placement }: Spec): void {
    const either = (long: string, short: string): number | undefined => {
      const values = [this.#take(`deploy.resources.${long}`), this.#take(short)];
      return numberOf(values[0] ?? values[1]);
    };
    this.#same('cpus', either('limits.cpus', 'cpus'), resources.limits?.cpu);
    this.#same('mem_limit', either('limits.memory', 'mem_limit'), resources.limits?.memory);
    this.#same('mem_reservation', either('reservations.memory', 'mem_reservation') ?? 0, resources.memory);
    this.#same(
      'reserved cpus',
      numberOf(this.#take('deploy.resources.reservations.cpus')) ?? 0,
      resources.cpu,
    );
    const requests = [
      ...listOf(this.#take('gpus')),
      ...listOf(this.#take('deploy.resources.reservations.devices')),
    ];
    const counts = requests.map((one) => mapOf(one)['count'] ?? 'by id');
    if (this.#subject.service['runtime'] === 'nvidia') counts.push(this.#take('runtime') ?? '');
    this.#same('gpus', counts, placement.gpus === undefined ? [] : [placement.gpus], 'GPU');
  }

  #network({ name, spec: { container = {}, networks: joinedNetworks } }: ManifestService): void {
    const { project, title, nameOf } = this.#subject;
    const all = Object.entries(mapOf(project['services']));
    for (const [key, actual] of Object.entries({
      network_mode: container.lan === undefined ? container.network : undefined,
      pid: container.pid,
      ipc: container.ipc,
    })) {
      const mode = textOf(this.#take(key));
      const [other] =
        all.find(
          ([one, service]) =>
            mode === `service:${one}` || mode === `container:${textOf(mapOf(service)['container_name'])}`,
        ) ?? [];
      this.#same(
        key,
        other === undefined ? mode.replace(/^""$/, '') : `service:${nameOf(other)}`,
        actual ?? '',
        `${key}: ${mode}`,
      );
    }
    const networks = Object.entries(mapOf(this.#take('networks'))).filter(([key, options]) => {
      const { name: fullName, driver } = mapOf(mapOf(project['networks'])[key]);
      const lan = container.lan?.find(({ network }) => network === fullName);
      if (lan === undefined) return true;
      const { ipv4_address: address = lan.address, mac_address: mac } = mapOf(options);
      const wanted = lan.mac && textOf(mac ?? this.#take('mac_address')).toLowerCase();
      this.#same('networks.lan', [driver, address, wanted], [lan.driver, lan.address, lan.mac], '\0');
      return false;
    });
    const names = [this.#take('container_name'), this.#subject.service['hostname']];
    this.#take('links');
    if (container.network !== undefined) return;
    const links = all
      .flatMap(([, other]) => listOf(mapOf(other)['links']))
      .map((link) => textOf(link).split(':'));
    const aliases = [
      title,
      ...names.filter((one) => one !== undefined),
      ...networks.flatMap(([, options]) => listOf(mapOf(options)['aliases'])),
      ...links.flatMap(([target, alias = title]) => (target === title ? [alias] : [])),
    ].map(textOf);
    for (const alias of aliases)
      this.#same('aliases', true, [name, ...(container.aliases ?? [])].includes(alias), '\0');
    for (const [key, options] of networks) {
      const { name: fullName, ipam, ...definition } = mapOf(mapOf(project['networks'])[key]);
      const { aliases: __, ...own } = mapOf(options);
      const joined = joinedNetworks?.find((one) => one.name === fullName);
      const { subnet, gateway, address, internal } = joined ?? {};
      const actual: Record<string, unknown> = { internal, ipv4_address: address };
      if (key !== 'default') this.#same('networks', key, joined && key, key);
      if (Object.keys(mapOf(ipam)).length > 0)
        this.#same('networks.ipam', ipam, subnet && { config: [{ subnet, gateway }] }, 'ipam');
      for (const [option, value] of Object.entries({ ...definition, ...own })) {
        if (value !== 'bridge')
          this.#same(
            `networks.${option}`,
            value,
            actual[option],
            /driver$|_address/.test(option) ? textOf(value) : option,
          );
      }
    }
  }

  #ports(spec: Spec): void {
    const ports = servicePorts(spec);
    const lost = spec.container?.network === undefined ? spec.container?.lan && 'in a LAN' : 'its ports';
    const wanted = listOf(this.#take('ports'))
      .map(mapOf)
      .map(
        ({ host_ip: address = '', published = 'random', target, protocol }) =>
          [
            `${textOf(address)}:${textOf(published)}:${textOf(target)}/${textOf(protocol)}`,
            lost ?? (published === 'random' ? 'random port' : textOf(published)),
          ] as const,
      );
    const open = ports.filter(({ publish }) => publish !== undefined);
    const actual = open.map(
      ({ address = '', publish, target, protocol }) => `${address}:${publish}:${target}/${protocol}`,
    );
    this.#sameItems('ports', new Map(wanted), actual, () => 'gets the first port');
    this.#same(
      'ports that are read as HTTP',
      [],
      ports.filter(({ name }) => name.startsWith('http')),
    );
    for (const entry of listOf(this.#take('expose'))) {
      const [range = '', protocol = 'tcp'] = textOf(entry).split('/');
      const ends = range
        .split('-')
        .map((end) => ports.some((port) => port.target === Number(end) && port.protocol === protocol));
      this.#same('expose', true, ends.every(Boolean), lost ?? 'expose');
    }
  }

  #mounts(spec: Spec): void {
    const { project, nameOf } = this.#subject;
    const expected = new Map<string, string>();
    const add = (source: string, target: Json | undefined, isReadOnly: boolean, word: string): void => {
      expected.set(
        `${posix.normalize(source).replace(/(?<=.)\/$/, '')} at ${textOf(target)}${isReadOnly ? ' ro' : ''}`,
        word,
      );
    };
    const tmpfs = listOf(this.#take('tmpfs')).map(textOf);
    for (const { type, source, target, read_only: readOnly, ...others } of listOf(this.#take('volumes')).map(
      mapOf,
    )) {
      const { subpath, ...options } = { ...mapOf(others['volume']), ...mapOf(others['bind']) };
      const {
        driver = 'local',
        driver_opts: device,
        external,
        name: engineName,
      } = mapOf(mapOf(project['volumes'])[textOf(source)]);
      const isPlain = driver === 'local' && device === undefined;
      const isGlobal = external === true || engineName !== `${textOf(project['name'])}_${textOf(source)}`;
      const name = isGlobal && engineName !== undefined ? slug(textOf(engineName)) : nameOf(textOf(source));
      const volume = `${isPlain ? name : 'elsewhere'}${subpath === undefined ? '' : `/${textOf(subpath)}`}`;
      if (type === 'tmpfs')
        this.#same(
          'tmpfs',
          true,
          spec.container?.tmpfs?.some((one) => one.split(':')[0] === target),
        );
      else if (type === 'bind') add(textOf(source), target, readOnly === true, '\0');
      else
        add(
          volume,
          target,
          readOnly === true,
          source === undefined
            ? `anonymous volume at ${textOf(target)}`
            : isPlain
              ? '\0'
              : `volume ${textOf(source)}`,
        );
      if (type === 'volume' && external === true)
        this.#same('external volume', source, undefined, 'external volume');
      const { relabel, propagation } = spec.mounts?.find((one) => one.target === target) ?? {};
      const passed: JsonMap = { selinux: relabel && (relabel === 'shared' ? 'z' : 'Z'), propagation };
      for (const [option, value] of Object.entries(options)) {
        if (option !== 'create_host_path')
          this.#same(`volumes.${option}`, value, passed[option], value === true ? option : textOf(value));
      }
    }
    for (const one of tmpfs)
      this.#same(
        'tmpfs',
        one,
        spec.container?.tmpfs?.find((other) => other === one),
      );
    for (const section of ['secrets', 'configs']) {
      for (const { source, target = source, ...others } of listOf(this.#take(section)).map(mapOf)) {
        const { file } = mapOf(mapOf(project[section])[textOf(source)]);
        const path = textOf(target).replace(/^(?!\/)/, section === 'secrets' ? '/run/secrets/' : '/');
        if (file !== undefined) add(textOf(file), path, true, '\0');
        else this.#same(section, path, undefined, 'EDIT: ');
        for (const option of Object.keys(others))
          this.#same(`${section}.${option}`, others[option], undefined);
      }
    }
    const { mounts = [] } = askedIn(spec) as { readonly mounts?: readonly JsonMap[] };
    const sentFrom = (files: Json): string | undefined =>
      [...expected.keys()]
        .map((mount) => mount.replace(/ at .*/, ''))
        .find((path) => readMounted(path).digest === mapOf(files)['digest']);
    const actual = mounts.map(({ source, volume, files, subPath, target, readOnly }) =>
      files === undefined
        ? `${textOf(source ?? volume)}${subPath === undefined ? '' : `/${textOf(subPath)}`} at ${textOf(target)}${readOnly === true ? ' ro' : ''}`
        : `${sentFrom(files)} at ${textOf(target)} ro`,
    );
    // A mount in another form is explained by whatever explains the original.
    const targetOf = (mount: string): string | undefined => / at (.*?)(?: ro)?$/.exec(mount)?.[1];
    const explanationOf = (mount: string): string =>
      [...expected].find(([other]) => targetOf(other) === targetOf(mount))?.[1] ??
      (this.#subject.service['volumes_from'] ? 'has the mounts of' : `what is written at ${targetOf(mount)}`);
    this.#take('volumes_from');
    this.#sameItems('volumes', expected, actual, explanationOf);
  }
}
