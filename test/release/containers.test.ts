// The files of examples/deploy on Podman, in a network namespace. The base image is busybox with the libraries that Node needs.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { version } from '../../src/model/version.ts';
import { image as busybox, noContainers, TestEngine } from '../agent/containers/engine.ts';
import { mainFile } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { Namespace, whyNoNamespaces } from '../hosts/namespace.ts';
import { journey } from '../journey.ts';
import { condaProgram, examples, type Manifest, manifests, release, run, start } from './tools.ts';

const composeProgram = process.env['ORION_TEST_COMPOSE'] ?? condaProgram('compose', 'docker-compose');
const canRun =
  (noContainers() ?? whyNoNamespaces) === undefined &&
  fs.existsSync(composeProgram) &&
  process.arch === 'x64';
const libraries =
  'libc.so.6 libdl.so.2 libgcc_s.so.1 libm.so.6 libpthread.so.0 librt.so.1 libstdc++.so.6 libutil.so.1';

interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
  readonly readinessProbe: {
    httpGet: { path: string; port: number; httpHeaders: { name: string; value: string }[] };
  };
}
interface StatefulSet extends Manifest {
  readonly spec: { replicas: number; serviceName: string; template: { spec: { containers: [Container] } } };
}

let network: Namespace;
let engine: TestEngine;

const at = (path: string): string => join(engine.directory, path);
const inside = (): string[] => [
  ...network.prefix,
  'env',
  '-i',
  `PATH=${process.env['PATH']}`,
  `HOME=${engine.directory}`,
];
const curl = (...args: string[]): Promise<string> =>
  run(...inside(), 'curl', '-fsS', '--max-time', '20', ...args);
const orion = (...args: string[]): Promise<string> => run(...inside(), process.execPath, mainFile, ...args);

function composeOf(example: string, ...variables: string[]): (...args: string[]) => Promise<string> {
  const command = [
    `DOCKER_HOST=unix://${engine.socket}`,
    composeProgram,
    '-f',
    join(examples, example, 'compose.yaml'),
  ];
  const compose = (...args: string[]): Promise<string> => run(...inside(), ...variables, ...command, ...args);
  onTestFinished(async () => void (await compose('down', '--timeout', '0')));
  return compose;
}

async function buildImage(): Promise<void> {
  const paths = libraries.split(' ').map((name) => `/lib/x86_64-linux-gnu/${name}`);
  fs.mkdirSync(at('base'));
  await run('tar', '-chf', at('base/libraries.tar'), '/lib64/ld-linux-x86-64.so.2', ...paths);
  const base = [`FROM ${busybox}`, 'ADD libraries.tar /', 'RUN busybox --install -s /bin && chmod 1777 /tmp'];
  fs.writeFileSync(at('base/Containerfile'), base.join('\n'));
  const build = ['build', '--pull=never', '--network=none', '--layers=false'];
  engine.podman(...build, '--tag=localhost/base', at('base'));
  await release({ arch: 'x64', only: ['tar.gz'], out: at('release') });
  const file = join(examples, 'Containerfile');
  engine.podman(
    ...build,
    '--build-arg=BASE=localhost/base',
    `--tag=localhost/orion:${version}`,
    '-f',
    file,
    at('release'),
  );
}

// The NAS comes last: its first node is killed, and may leave processes in the network that all steps share.
journey(
  'examples/deploy',
  (step) => {
    beforeAll(async () => {
      network = await Namespace.start();
      engine = await TestEngine.start(network.prefix);
      await buildImage();
    });
    afterAll(async () => {
      await engine.remove();
      await network.close();
    });

    step('the Compose file for trying elects a leader and runs a service', async () => {
      await composeOf('try')('up', '--detach');
      const exec = (...args: string[]): string =>
        engine.podman('exec', 'orion-try-agent-1', 'orion', ...args);
      await until('the published port is ready', () => curl('http://127.0.0.1:6060/readyz'));
      await until('a peer leads', () => /^peer-\d +leader/m.test(exec('cluster', 'status')));
      await until('the node is ready', () => /node-1 +ready/i.test(exec('get', 'nodes')));
      exec('apply', '-f', '/opt/orion/examples/hello/orion.yaml');
      const printed = await until('the service runs', () =>
        exec('exec', 'hello', '--', 'orion', '--version'),
      );
      expect(printed.trim()).toBe(version);
    });

    step('the pods of the StatefulSet become ready, and their cluster can be locked', async () => {
      const { metadata, spec } = manifests.find(({ kind }) => kind === 'StatefulSet') as StatefulSet;
      const { data } = manifests.find(({ kind }) => kind === 'ConfigMap') as Manifest & {
        data: Record<string, string>;
      };
      const [{ image, args, volumeMounts, readinessProbe }] = spec.template.spec.containers;
      const pods = Array.from({ length: spec.replicas }, (_, index) => `${metadata.name}-${index}`);
      const hostOf = (pod: string): string =>
        `${pod}.${spec.serviceName}.${metadata.namespace}.svc.cluster.local`;
      const addressOf = (pod: string): string => `10.99.0.${10 + pods.indexOf(pod)}`;
      fs.mkdirSync(at('config'));
      for (const [name, text] of Object.entries(data)) fs.writeFileSync(at(`config/${name}`), text);
      engine.podman('network', 'create', '--subnet=10.99.0.0/24', '--disable-dns', 'pods');
      onTestFinished(() => void engine.podman('rm', '--force', '--time=0', ...pods));
      for (const pod of pods) {
        engine.podman(
          'run',
          '--detach',
          `--name=${pod}`,
          '--network=pods',
          `--ip=${addressOf(pod)}`,
          '--read-only',
          '--cap-drop=ALL',
          ...pods.map((other) => `--add-host=${hostOf(other)}:${addressOf(other)}`),
          ...volumeMounts.map(
            ({ name, mountPath }) =>
              `--volume=${name === 'config' ? at(name) : `${name}-${pod}`}:${mountPath}`,
          ),
          image,
          ...args.map((arg) => arg.replace('$(POD_NAME)', pod)),
        );
      }
      const { path, port, httpHeaders } = readinessProbe.httpGet;
      const headers = httpHeaders.flatMap(({ name, value }) => ['-H', `${name}: ${value}`]);
      // A kubelet does not verify certificates either.
      const probe = (scheme: string): Promise<string[]> =>
        Promise.all(
          pods.map((pod) => curl('--insecure', ...headers, `${scheme}://${addressOf(pod)}:${port}${path}`)),
        );
      await until('the pods are ready', () => probe('http'));

      const cluster = (...words: string[]): string =>
        engine.podman('exec', 'peer-0', 'orion', 'cluster', ...words);
      cluster('lock', `--peers=http://${hostOf('peer-0')}:6060`);
      await until('the pods are ready over TLS', () => probe('https'));
      await until('all peers have certificates', () => cluster('lock', '--finish'));
      expect(cluster('status')).toMatch(/^peer-\d +leader/m);
    });

    step(
      'a NAS joins a secure cluster, and runs its services again after its container is recreated',
      async () => {
        const options = [
          '--foreground',
          '--id=first',
          '--address=127.0.0.1:6160',
          `--data-dir=${at('first')}`,
        ];
        const variables = ['ORION_NAMES=off', `CONTAINER_HOST=unix://${at('none')}`];
        start(...inside(), ...variables, process.execPath, mainFile, 'cluster', 'init', ...options);
        await until('the first node has registered', () => orion('node', 'cordon', 'first'));
        const compose = composeOf('nas', `INVITATION=${await orion('cluster', 'invite', '--agent')}`);
        await compose('up', '--detach');
        await until('the NAS is ready', async () => /nas +ready/i.test(await orion('get', 'nodes')));
        await orion('apply', '-f', join(examples, '../hello/orion.yaml'));
        const exec = (script: string): Promise<string> =>
          until('the service runs', () => orion('exec', 'hello', '--', 'sh', '-c', script));
        await exec('touch /tmp/mark /var/lib/orion/mark');

        await compose('up', '--detach', '--force-recreate');
        expect(await exec('find /tmp /var/lib/orion -maxdepth 1 -name mark')).toBe('/var/lib/orion/mark');
      },
    );
  },
  { skip: !canRun },
);
