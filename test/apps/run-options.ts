// Random options of `docker run`, and what the engine reports of a container.

import fc from 'fast-check';
import type { Inspected } from '../../src/importing/containers/inspected.ts';
import type { LabEngine } from './engines.ts';

export const image = 'localhost/defaults:1';
/** Of {@link image}, for `docker import`. */
export const defaults = [
  'ENV PATH=/bin',
  'ENV OF_IMAGE=1',
  'ENTRYPOINT ["env"]',
  'CMD ["sleep","1000"]',
  'LABEL of.image=1',
  'EXPOSE 80',
  'VOLUME /state',
  'WORKDIR /www',
];

/** The networks that the options name, for `docker network create`. */
export const networks = [
  ['--subnet=10.99.0.0/24', 'shared'],
  ['--internal', 'closed'],
] as const;

/** All that the engine reports of a container, except its identity and the form in which its client gave mounts and networks. */
export function reportIn(engine: LabEngine, name: string): Readonly<Record<string, string>> {
  const [{ Id, Image, Config, HostConfig, Mounts, NetworkSettings }] = JSON.parse(
    engine.cli('inspect', name),
  ) as [Inspected];
  const report = {
    Image,
    ...Config,
    ...HostConfig,
    Labels: Object.entries(Config.Labels ?? {}).filter(([key]) => !key.startsWith('com.docker.compose.')),
    Mounts: Mounts?.map(({ Type, Source, Destination, RW, Propagation }) =>
      [Destination, Type, Source, RW, Propagation].join(),
    ).toSorted(),
    tmpfsOptions: HostConfig.Mounts?.flatMap(({ TmpfsOptions }) => TmpfsOptions ?? []),
    Env: Config.Env?.toSorted(),
    Ulimits: HostConfig.Ulimits?.toSorted((a, b) => a.Name.localeCompare(b.Name)),
    Ports: Object.entries(NetworkSettings.Ports ?? {}).map(([port, all]) => [
      port,
      all?.map((one) => `${one.HostIp} ${one.HostPort}`).toSorted(),
    ]),
    Networks: Object.entries(NetworkSettings.Networks ?? {}).map(([network, { Aliases, IPAMConfig }]) => [
      network,
      Aliases?.filter((alias) => alias !== name) ?? [],
      IPAMConfig?.IPv4Address,
    ]),
  };
  const form = /^(?:Attach\w+|Binds|Volumes|PortBindings|PublishAllPorts|ConsoleSize)$/;
  const given = Object.entries(report)
    .map(([key, value]) => [key, JSON.stringify(value ?? null).replaceAll(Id.slice(0, 12), 'ID')] as const)
    .filter(([key, text]) => !form.test(key) && !['null', '[]', '{}', 'false', '[""]'].includes(text));
  return Object.fromEntries(given);
}

const text = fc.oneof(
  fc.constantFrom(
    '',
    '$HOME',
    '${A:-b}',
    '$$',
    '${port} ${secrets.a}',
    '${settings.a}',
    'no',
    '010',
    '1e3',
    'a: b # c',
    'two\nlines\n',
    ' \'"\\ ',
    'ü=€',
    '~',
  ),
  fc.string(),
);
const words = (...choices: readonly string[]): fc.Arbitrary<readonly string[]> =>
  fc.constantFrom(...choices).map((choice) => choice.split(' '));

/** The arguments of `docker run`. Each group of options is there or not. Containers of different slots can run together. */
export function argumentsIn(directory: string, slot: number): fc.Arbitrary<readonly string[]> {
  const groups = [
    ...['-eA', '-eOF_IMAGE', '-eyes', '-ePORT', '-eDB_PASSWORD', '-l1.0', '-lof.image'].map((flag) =>
      text.map((value) => [`${flag}=${value}`]),
    ),
    text.map((value) => [
      `--health-cmd=exit 0\n${value}`,
      '--health-interval=90s',
      '--health-timeout=1500ms',
    ]),
    words(
      '--network=host',
      '--network=none',
      '-P',
      `-p ${8_000 + slot}:80 -p 127.0.0.1:${5_300 + slot}:53/udp -p 81`,
      `--network=shared --network-alias=other --ip=10.99.0.${9 + slot} -p ${9_000 + 2 * slot}-${9_001 + 2 * slot}:90-91 --hostname=box`,
      '--network=closed',
      '--dns=10.99.0.53 --dns-search=lan --dns-option=ndots:2 --sysctl=net.ipv4.ip_forward=1 --expose=99',
    ),
    words(
      `-v ${directory}:/bound`,
      `-v ${directory}/:/bound:ro,z`,
      `--mount=type=bind,src=${directory},dst=/bound,bind-propagation=rslave`,
    ),
    words(
      `-v data${slot}:/state`,
      `-v data${slot}:/data:ro`,
      '-v /anonymous',
      `--mount=src=data${slot},dst=/data,volume-nocopy`,
    ),
    words(
      '--tmpfs=/tmp',
      '--tmpfs=/tmp:size=1m,exec',
      '--mount=type=tmpfs,dst=/tmp,tmpfs-size=1m,tmpfs-mode=1770',
    ),
    words('--restart=always', '--restart=unless-stopped', '--restart=on-failure:3'),
    words('--user=1000', '--user=1000:50 --group-add=44'),
    words('--workdir=/', '--workdir=/etc', '--workdir=/new'),
    words('--cap-add=NET_ADMIN', '--cap-drop=ALL --cap-add=CHOWN'),
    words('--memory=64m', '--memory=64m --memory-swap=96m --memory-reservation=32m'),
    words('--cpus=0.25', '--cpu-shares=512 --cpuset-cpus=0', '--cpu-period=50000 --cpu-quota=25000'),
    words(
      '--security-opt=no-new-privileges',
      '--security-opt=seccomp=unconfined',
      '--security-opt=systempaths=unconfined',
    ),
    words('--ulimit=nofile=512:1024 --ulimit=core=0', '--pids-limit=50', '--oom-score-adj=100'),
    words('--log-driver=none', '--log-opt=max-size=1m'),
    words('--device=/dev/null:/dev/other:rw', '--shm-size=16m', '--ipc=host'),
    words('--add-host=nas:10.99.0.5', '--domainname=lan', '--stop-signal=SIGINT'),
    words('--read-only', '--tty', '--interactive', '--init'),
  ];
  const commands = fc.oneof(
    fc.constant([image]),
    text.map((value) => [image, 'sh', '-c', 'sleep 1000', value]),
    words(`--entrypoint=sleep ${image} 999`, `--entrypoint= ${image} sleep 998`),
  );
  return fc
    .tuple(...groups.map((group) => fc.oneof(fc.constant([]), group)), commands)
    .map((parts) => parts.flat());
}
