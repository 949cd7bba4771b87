// A journey on a site of its own. Each step has 60 s, and one that fails prints the state of the cluster and its logs.

import { afterAll, beforeEach, vi } from 'vitest';
import { findProgram, noContainers } from '../agent/containers/engine.ts';
import { limitWaits } from '../e2e/until.ts';
import { canHost } from '../hosts/hosts.ts';
import { journey, type Step } from '../journey.ts';
import { Site } from './site.ts';

const stepMs = 60_000;
/** After the end of a step's time, for its last request, and again for the report. */
const graceMs = 10_000;

interface Needs {
  readonly hasPodman?: boolean;
  /** Whether this machine lacks a program that the steps need. */
  readonly skip?: boolean;
}

export function journeyOnSite(
  title: string,
  { hasPodman = false, skip = false }: Needs,
  declare: (step: Step, site: Site) => void,
): void {
  const canRun = canHost && findProgram('nft') !== undefined && (!hasPodman || noContainers() === undefined);
  // A wait that ends reports what it saw last, so it must end before vitest's timeout does.
  vi.setConfig({ testTimeout: stepMs + graceMs, hookTimeout: stepMs + graceMs });
  journey(
    title,
    (step) => {
      const site = new Site();
      beforeEach(({ task, onTestFailed }) => {
        limitWaits(stepMs);
        onTestFailed(async () => {
          limitWaits(graceMs);
          process.stderr.write(`After the failure of "${task.name}":\n${await site.describe()}\n`);
        });
      });
      afterAll(() => {
        limitWaits(stepMs);
        return site.close();
      });
      step('three machines form a secure cluster', () => site.start({ hasPodman }));
      declare(step, site);
    },
    { skip: skip || !canRun },
  );
}
