// Passwords that Compose's variables put into commands and health checks.

import { expect, test } from 'vitest';
import { remoteCluster } from '../../src/importing/compose/translate/app.ts';
import { mistakesIn } from '../../src/model/manifest/mistakes.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const file = `services:
  cache:
    image: redis
    command: redis-server --requirepass \${PASSWORD} --port \${PORT:-6379}
    healthcheck: { test: [CMD, redis-cli, "-a\${PASSWORD}", ping] }
`;

const appOf = (dotenv: string, isSecure = true, variables?: Record<string, string>): ComposeApp =>
  new ComposeApp(
    folderWith({ 'compose.yaml': file, '.env': dotenv }),
    { variables },
    remoteCluster({ isSecure, settings: [], volumes: [], mountSources: [] }),
  );

const withVariable = (name: string, secret: string): object => ({
  args: ['redis-server', '--requirepass', `\${${name}}`, '--port', '6379'],
  health: { ready: { command: ['redis-cli', `-a\${${name}}`, 'ping'] } },
  container: { substitute: [name] },
  secrets: { env: { [name]: `\${secrets.${secret}}` } },
});

test.each(['s3cr.t+[x]', 'redis'])('the password %s of .env becomes a secret', (password) => {
  const app = appOf(`PASSWORD='${password}'`);
  expect(app.service('cache')).toMatchObject(withVariable('SECRET_PASSWORD', 'app-cache-secret-password'));
  expect(app.stored).toEqual([{ kind: 'secret', name: 'app-cache-secret-password', data: password }]);
  expect(mistakesIn(app.manifest)).toEqual([]);
});

test('a given secret works there, too', () => {
  const app = appOf('', true, { PASSWORD: '${secrets.cache}' });
  expect(app.service('cache')).toMatchObject(withVariable('SERVICE_SECRET_CACHE', 'cache'));
  expect([app.stored, app.edits]).toEqual([[], []]);
});

test('an insecure cluster gets the command as it is', () => {
  expect(appOf('PASSWORD=hunter2', false).service('cache').args).toContain('hunter2');
});
