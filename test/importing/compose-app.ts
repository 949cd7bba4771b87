// The result of importing a Compose project, as a cluster would store it.

import { join } from 'node:path';
import type { ComposeDraft } from '../../src/importing/compose/compose.ts';
import type { LoadOptions } from '../../src/importing/compose/load/project.ts';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import type { DataReport } from '../../src/importing/compose/translate/storage.ts';
import { summaryOf, textOfDraft } from '../../src/importing/draft.ts';
import { present } from '../../src/lib/assert.ts';
import type { Manifest } from '../../src/model/command.ts';
import type { StoredValue } from '../../src/model/commit-plan.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { importCompose } from '../../src/project/other-tools/compose/compose.ts';
import { projectRoot } from '../e2e/program.ts';
import { folderWith, manifestIn } from './folder.ts';

export class ComposeApp {
  readonly directory: string;
  readonly text: string;
  readonly summary: readonly string[];
  readonly stored: readonly StoredValue[];
  readonly data: DataReport;
  readonly draft: ComposeDraft;

  /** The project is named `app`, unless `options` has a name, even an undefined one. */
  constructor(directory: string, options: Partial<LoadOptions> = {}, cluster?: Cluster) {
    const draft = importCompose(
      [join(directory, 'compose.yaml')],
      { env: {}, profiles: [], name: 'app', ...options },
      cluster,
    );
    this.directory = directory;
    this.text = textOfDraft(draft, 'compose.yaml');
    this.summary = summaryOf(draft);
    this.stored = draft.stored;
    this.data = draft.data;
    this.draft = draft;
  }

  /** Throws if it is not valid. */
  get manifest(): Manifest {
    return present(manifestIn(this.text), 'the text is a manifest');
  }

  get names(): readonly string[] {
    return this.manifest.services.map(({ name }) => name);
  }

  get routes(): readonly object[] {
    return (this.manifest.routes ?? []).map(({ spec }) => spec);
  }

  /** The urgent lines of the summary. */
  get edits(): readonly string[] {
    return this.summary.filter((line) => line.startsWith('EDIT: '));
  }

  service(title: string): ServiceSpec {
    const { owner, services } = this.manifest;
    return present(
      services.find(({ name }) => name === `${owner}-${title}`),
      `${title} is imported`,
    ).spec;
  }
}

/** `path`: below test/importing. */
export const storedApp = (path: string, options?: Partial<LoadOptions>, cluster?: Cluster): ComposeApp =>
  new ComposeApp(join(projectRoot, 'test/importing', path), options, cluster);

/** Each service gets an image. */
export function appOf(
  services: Readonly<Record<string, object>>,
  others: object = {},
  cluster?: Cluster,
): ComposeApp {
  const complete = Object.entries(services).map(
    ([name, service]) => [name, { image: 'app:1', ...service }] as const,
  );
  const text = JSON.stringify({ services: Object.fromEntries(complete), ...others });
  return new ComposeApp(folderWith({ 'compose.yaml': text }), {}, cluster);
}
