// Directories with a Dockerfile, and `build` in Compose files.

import { expect, test } from 'vitest';
import { manifestFor } from '../../src/cli/project/starters/project-manifest.ts';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import type { Service } from '../../src/model/objects.ts';
import { chooseProgram } from '../../src/project/detect/dockerfile.ts';
import { detectedIn, programAt } from '../../src/project/detect/paths.ts';
import { startedService } from '../../src/project/detect/service.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith, manifestIn, programsIn } from './folder.ts';

test.each([
  ['FROM a\nexpose 53/udp \\\r\n # the site\n 8080/tcp 443', 8080],
  ['FROM a AS dev\nEXPOSE 9229\nFROM b\n# EXPOSE 1', undefined],
  ['FROM --platform=$BUILDPLATFORM a AS base\nEXPOSE 81\nFROM base', 81],
  ['ARG P=82\nFROM a\nARG P\nENV A=b PORT="$P"\nEXPOSE ${PORT}', 82],
  ['FROM a\nEXPOSE 99999 ${PORT:-83}', 83],
  ['\uFEFFFROM nginx:alpine', 80],
  ['FROM a\nEXPOSE 80\\\n\n84', 8084],
  ['# syntax=b\r\n # escape=`\r\nFROM a\r\nWORKDIR C:\\\r\nEXPOSE `\r\n 85', 85],
  ['# unknown=b\n# escape=`\nFROM a\nEXPOSE \\\n 86', 86],
  ['FROM a\nEXPOSE 87\nRUN python3 <<END\nfrom os import path\nEND', 87],
  ['FROM a\nONBUILD EXPOSE 1\nENV A="b P=1" P=88\nEXPOSE $P', 88],
  ['FROM a\nEXPOSE 89\nRUM true', 89],
  ['FROM a\nRUN echo $((1 << 2))\nEXPOSE 90', 90],
  ['FROM nginx:alpine', 80],
  ['FROM a\nCMD serve $PORT', 'PORT'],
])('the port of %j is %s', (Containerfile, port) => {
  expect(detectedIn(folderWith({ Containerfile }))?.port).toBe(port);
});

const project = { Dockerfile: 'FROM a\nEXPOSE 80', 'package.json': '{"name":"store"}', 'server.js': '' };

test('orion init writes a manifest that builds it', () => {
  expect(programsIn(manifestFor(detectedIn(folderWith(project))!, 1))['web']).toMatchObject({
    dockerfile: { file: 'Dockerfile' },
    ports: [{ target: 80 }],
  });
});

test('it is a process without an engine, and stays one until the Dockerfile is named', () => {
  const directory = folderWith(project);
  const start = (path: string, hasEngine: boolean, existing?: Service): Service => {
    const program = chooseProgram(programAt(path, {}, directory)!, existing, hasEngine);
    const publish = existing === undefined ? { outer: 8080, inner: undefined } : undefined;
    const { manifest } = startedService(
      program,
      { name: program.name, publish, replicas: undefined, env: {} },
      existing,
    );
    const { spec, ...metadata } = manifestIn(JSON.stringify(manifest))!.services[0]!;
    return { metadata, spec } as Service;
  };
  const [process, container] = [start('.', false), start('.', true)];
  expect([process.spec.runtime, container.spec.runtime]).toEqual(['node', 'container']);
  expect(start('.', true, process)).toEqual(process);
  expect(start('Dockerfile', true, process)).toEqual(container);
  expect(start('.', false, container)).toEqual(container);
});

function composed(services: object, isSecure = true): ComposeApp {
  const secrets = { npm: { environment: 'TOKEN' }, key: { file: 'key.txt' } };
  const compose = JSON.stringify({ services, secrets });
  const files = {
    'compose.yaml': compose,
    Dockerfile: 'FROM a',
    'web/docker/prod': 'FROM a',
    'key.txt': 'k',
  };
  const none = new Set<string>();
  const cluster: Cluster = {
    isSecure,
    settings: none,
    volumes: none,
    mountSources: none,
    localNodes: { kind: 'none' },
  };
  return new ComposeApp(folderWith(files), { env: { TOKEN: 't', MODE: 'fast' } }, cluster);
}

test('a build keeps its options, and a service that names its image shares it', () => {
  const secrets = ['npm', { source: 'key', target: 'ssh' }];
  const build = {
    context: 'web',
    dockerfile: 'docker/prod',
    target: 'run',
    args: ['A=1', 'MODE', 'UNSET'],
    secrets,
  };
  const services = { worker: { image: 'shop:latest' }, web: { image: 'shop', build, pull_policy: 'build' } };
  const app = composed(services);
  for (const title of ['web', 'worker']) {
    expect(app.service(title).dockerfile).toEqual({
      file: 'docker/prod',
      target: 'run',
      args: { A: '1', MODE: 'fast' },
      secrets: { npm: 'app-npm', ssh: 'app-key' },
    });
  }
  expect(app.stored.map(({ kind, data }) => `${kind} ${data}`)).toEqual(['secret t', 'secret k']);
  expect(app.edits).toEqual([]);
  const insecure = composed(services, false);
  expect(insecure.stored).toEqual([]);
  expect(insecure.edits[0]).toContain('needs a secure cluster');
});

test.each([
  ['missing', 'there is no file'],
  [{ context: 'web', dockerfile: '../Dockerfile' }, 'outside its context'],
  [{ dockerfile_inline: 'FROM a' }, 'dockerfile_inline'],
])('with the build %j, a service pulls its image or is left out', (build, reason) => {
  const app = composed({ web: { build }, pulled: { build, image: 'shop' } });
  expect(app.names).toEqual(['app-pulled']);
  expect(app.service('pulled').image).toBe('shop');
  expect(app.edits).toEqual([expect.stringContaining(reason)]);
});
