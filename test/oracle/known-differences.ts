// The rows of the table "What is different" in the manual, and the differences that each of them excuses.
//
// K1. A difference is excused only while its row is in the manual.
// K2. Each row of the manual is listed here: with the differences that it excuses, or with the test that shows it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import type { Service } from './project.ts';
import type { Past, Step } from './story.ts';

export interface Difference {
  /** The second word of the fact's key (side.ts). */
  readonly aspect: string;
  readonly detail: string;
  readonly service: Service | undefined;
  readonly compose: string;
  readonly orion: string;
  /** The last one. */
  readonly step: Step;
  readonly past: Readonly<Past>;
  /** The app has moved since the service last ran. */
  readonly hasMoved: boolean;
  /** The service depends on the health of one whose check fails, also by way of others. */
  readonly awaitsHealth: boolean;
}

type Row = { readonly excuses: (difference: Difference) => boolean } | { readonly shownBy: string };

const isInterruption = ({ kind }: Step): boolean => kind === 'reboot' || kind === 'restart-engine';

/** What a new container changes. */
const ofContainer = new Set(['process', 'layer', 'generated-hostname']);

/** By the text of the first column. */
export const knownRows: Readonly<Record<string, Row>> = {
  'the service `web` of the project `shop`': { shownBy: 'test/apps/adopt.test.ts' },
  '`ports`': { excuses: ({ aspect, compose }) => aspect === 'other-machine' && compose === '' },
  'a Traefik container with labels': { shownBy: 'test/apps/adopt-proxy.test.ts' },
  'external networks': { shownBy: 'test/apps/stacks.test.ts' },
  "a network's subnet": { shownBy: 'test/apps/networks.test.ts' },
  '`condition: service_completed_successfully`': { shownBy: 'test/importing/lifecycle.test.ts' },
  'passwords in `environment`': { shownBy: 'test/importing/command-passwords.test.ts' },

  'a writable path': {
    excuses: ({ aspect, past, orion, step }) =>
      // No file of the app is left: each has a line that ends with the number of a step.
      (past.isAway && aspect === 'files' && !/[:-]\d+(?: |$)/.test(orion)) ||
      (past.isAway && aspect === 'command' && step.kind === 'host-write'),
  },
  'a single writable file': {
    excuses: ({ aspect, step }) =>
      aspect === 'command' && step.kind === 'host-write' && step.path === 'app.ini' && step.how === 'rename',
  },
  'a small read-only path': {
    excuses: ({ aspect, detail, service, step, past }) =>
      past.hasNewConf &&
      service?.targets.includes('/conf') === true &&
      (step.kind === 'edit'
        ? ofContainer.has(aspect)
        : past.isAway && aspect === 'mount' && detail === '/conf'),
  },
  'a named volume': { excuses: ({ aspect }) => aspect === 'engine-volume' },

  'a container': {
    excuses: ({ aspect, hasMoved }) => hasMoved && (aspect === 'machine' || ofContainer.has(aspect)),
  },
  'files outside of volumes': {
    excuses: ({ aspect, compose, orion, service }) =>
      aspect === 'layer' && compose === '' && orion === `${service?.name}-0`,
  },
  '`docker compose`': {
    excuses: ({ aspect, orion, step }) =>
      step.kind === 'compose-up' && (aspect === 'command' || (aspect === 'state' && orion === 'stopped')),
  },
  '`docker compose up -d`': { shownBy: 'test/e2e/rollouts.test.ts' },
  '`docker stop`': {
    excuses: ({ aspect, orion, step }) =>
      step.kind === 'docker-stop' && aspect === 'state' && orion === 'running',
  },
  '`docker start`, `docker restart`': {
    excuses: ({ aspect, step }) => step.kind === 'docker-restart' && aspect === 'command',
  },

  'no `restart`, `"no"`, `on-failure`': {
    excuses: ({ aspect, orion, service, step }) =>
      aspect === 'state' &&
      orion === 'running' &&
      ['absent', 'no', 'on-failure'].includes(service?.restart ?? '') &&
      (isInterruption(step) ||
        step.kind === 'kill' ||
        (step.kind === 'exit-3' && service?.restart === 'absent')),
  },
  '`restart: always`': {
    excuses: ({ aspect, orion, step, service, past }) =>
      aspect === 'state' &&
      orion === 'stopped' &&
      past.isStopped &&
      service?.restart === 'always' &&
      isInterruption(step),
  },
  '`healthcheck`': { excuses: ({ aspect }) => aspect === 'engine-health' },
  '`condition: service_healthy`': {
    excuses: ({ aspect, orion, step, service, awaitsHealth }) =>
      aspect === 'state' &&
      (orion === 'stopped'
        ? awaitsHealth && isInterruption(step)
        : // The reference has been stopped to match, and does not wait.
          step.kind === 'pass-check' && service?.dependsOn[step.service] === 'service_healthy'),
  },
};

/** The first column of the manual's table. */
export function rowsInManual(): readonly string[] {
  const manual = readFileSync(join(projectRoot, 'docs/guides/compose.md'), 'utf8');
  const table = /^## What is different\n[^]*?^\|-.*\n((?:\|.*\n)+)/m.exec(manual)?.[1] ?? '';
  return [...table.matchAll(/^\| (.+?) \|/gm)].map(([, first = '']) => first);
}

/** The one of `rows` that excuses a difference (K1). */
export const excuseFor = (difference: Difference, rows: readonly string[]): string | undefined =>
  rows.find((text) => {
    const row = knownRows[text];
    return row !== undefined && 'excuses' in row && row.excuses(difference);
  });
