// Compose files as manifests.

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { importFile } from '../../src/cli/project/import/importing.ts';
import { addressOfService } from '../../src/model/network/service-address.ts';
import { folderWith, servicesIn } from './folder.ts';

const imported = async (
  compose: string,
  files: Readonly<Record<string, string>> = {},
  options: { profiles?: string[]; env?: Record<string, string> } = {},
): Promise<string> => {
  const directory = folderWith({ 'compose.yaml': compose, ...files });
  return importFile(join(directory, 'compose.yaml'), {
    environment: undefined,
    profiles: [],
    env: {},
    ...options,
  });
};

const shop = `
x-logging: &logging
  logging: { driver: json-file }
services:
  web:
    <<: *logging
    build: ./web
    ports: ["8080:3000"]
    environment: { API_URL: "http://api:4000" }
    depends_on: { api: { condition: service_healthy } }
  api:
    build: { context: ./api }
    environment:
      - DATABASE_URL=postgres://shop:\${DB_PASSWORD:-secret}@db:5432/shop
      - PORT=4000
    healthcheck: { test: "curl -f http://localhost:4000/healthz || exit 1", interval: 10s, start_period: 1m30s }
    deploy: { replicas: 2, resources: { limits: { cpus: '0.50', memory: 256M } } }
    depends_on: [db]
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: "\${DB_PASSWORD:-secret}" }
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: { test: ["CMD-SHELL", "pg_isready -U postgres"] }
volumes: { data: }
`;

const shopFiles = {
  'web/package.json': '{"scripts":{"start":"node server.js"},"dependencies":{"express":"5"}}',
  'web/package-lock.json': '{}',
  'web/server.js': 'require("express")().listen(process.env.PORT)',
  'api/api.py': '',
  'api/requirements.txt': 'flask',
  'api/Dockerfile': 'FROM python:3\nRUN pip install -r requirements.txt\nCMD ["python", "api.py"]\n',
  '.env': 'DB_PASSWORD=abc\n',
};

test('folders run as processes, images as containers, and they find each other', async () => {
  const { web, api, db } = servicesIn(await imported(shop, shopFiles));
  expect(web).toMatchObject({
    runtime: 'node',
    entry: 'server.js',
    build: 'npm ci --omit=dev',
    ports: [{ name: 'http' }],
    publish: { http: { port: 8080 } },
    env: { API_URL: `http://${addressOfService('api')}:18000` },
    dependsOn: ['api'],
  });
  expect(api).toMatchObject({
    runtime: 'command',
    command: ['.venv/bin/python', 'api.py'],
    replicas: 2,
    env: { DATABASE_URL: `postgres://shop:abc@${addressOfService('db')}:18000/shop` },
    health: { ready: { http: '/healthz', everySeconds: 10 }, startSeconds: 90 },
    resources: { limits: { cpu: 0.5, memory: 256 * 1024 ** 2 } },
  });
  expect(api?.env).not.toHaveProperty('PORT');
  expect(db).toMatchObject({
    runtime: 'container',
    image: 'postgres:16',
    ports: [{ target: 5432 }],
    mounts: [{ source: '/srv/shop/data', target: '/var/lib/postgresql/data' }],
    health: { ready: { command: ['sh', '-c', 'pg_isready -U postgres'] } },
  });
});

test('files with variables are named, and addresses in them are written beside', async () => {
  const compose = `
services:
  web: { image: me/web, env_file: [.env.web], environment: { MODE: fast } }
  cache: { image: redis }
`;
  const files = { '.env.web': 'TOKEN=abc\nCACHE_URL=redis://cache/0\n' };
  const text = await imported(compose, files);
  expect(text).not.toContain('abc');
  expect(servicesIn(text)['web']?.env).toEqual({
    MODE: 'fast',
    TOKEN: 'abc',
    CACHE_URL: `redis://${addressOfService('cache')}:18000/0`,
  });
  const withPort = await imported(compose, { '.env.web': 'PORT=80\nTOKEN=abc\n' });
  expect(servicesIn(withPort)['web']?.env).toMatchObject({ TOKEN: 'abc' });
});

test('what has no counterpart stands in a comment with a remedy', async () => {
  const text = await imported(`
services:
  db:
    image: mysql
    cap_add: [SYS_NICE]
    restart: unless-stopped
    volumes: [/var/lib/mysql]
`);
  expect(text).toMatch(/# Left out: cap_add .*; a program that needs more rights/);
  expect(text).toContain('# Its files in /var/lib/mysql are lost with the container');
  expect(servicesIn(text)['db']?.restart).toBe('always');
});

test('services are taken from other files, and those of a profile when it is asked for', async () => {
  const compose = `
include: [more.yaml]
services:
  web: { extends: { file: base.yaml, service: app }, environment: { B: "2" } }
  admin: { image: adminer, profiles: [tools] }
`;
  const files = {
    'base.yaml': 'services:\n  app: { image: "nginx:${TAG:?which}", environment: { A: "1", B: "1" } }\n',
    'more.yaml': 'services:\n  cache: { image: redis }\n',
  };
  const text = await imported(compose, files, { env: { TAG: 'alpine' } });
  expect(Object.keys(servicesIn(text))).toEqual(['cache', 'web']);
  expect(servicesIn(text)['web']).toMatchObject({ image: 'nginx:alpine', env: { A: '1', B: '2' } });
  expect(text).toContain('# Left out: admin, which runs with --profile tools only.');
  const withTools = await imported(compose, files, { profiles: ['tools'] });
  expect(Object.keys(servicesIn(withTools))).toContain('admin');
  expect(withTools).toContain('# The variable TAG is not set (which)');
});

test.each([
  ['"8080:80"', { target: 80 }, { port: 8080 }],
  ['{ target: 80, published: "8080" }', { target: 80 }, { port: 8080 }],
  ['"5353:53/udp"', { target: 53 }, { port: 5353, protocol: 'udp' }],
  ['"127.0.0.1:8080:80"', { target: 80 }, undefined],
  ['80', { target: 80 }, undefined],
])('ports: [%s]', async (port, inner, published) => {
  const { web } = servicesIn(await imported(`services:\n  web:\n    image: x\n    ports: [${port}]\n`));
  expect(web?.ports).toMatchObject([inner]);
  expect(Object.values(web?.publish ?? {})).toEqual(published === undefined ? [] : [published]);
});

test('a file that is none, or has a mistake, is refused with its place', async () => {
  await expect(imported('a: 1')).rejects.toThrow('neither a Compose file');
  await expect(imported('services:\n  web: { image: [\n')).rejects.toThrow(/compose.yaml:[23]: /);
});
