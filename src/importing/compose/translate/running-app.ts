// An exported file (../exported.ts) comes without the other files of its project. Where its directory lacks one, a service keeps what it
// has in the cluster. For any other file, the app counts as having nothing.

import type { ServiceSpec } from '../../../model/objects.ts';
import { secretsOf, writtenFields } from '../../../model/security/secret-references.ts';
import { normalPath } from '../../../model/services/binding.ts';
import type { ServiceDraft } from '../../draft.ts';

type MountedFiles = NonNullable<ServiceSpec['mountedFiles']>[number];
type StoredFile = NonNullable<ReturnType<typeof writtenFields>['files']>[number];
type Variables = Readonly<Record<string, string>>;

export class RunningApp {
  readonly #specs: ReadonlyMap<string, ServiceSpec>;
  /** References that lead to no secret. The export writes one for a variable that is only a part of a password. */
  readonly #unresolved: readonly string[];

  /** `specs`: by service. `secrets`: those that the exported variables refer to. */
  constructor(specs: ReadonlyMap<string, ServiceSpec>, secrets: readonly string[] = []) {
    this.#specs = specs;
    const used = new Set([...specs.values()].flatMap((spec) => Array.from(secretsOf(spec))));
    this.#unresolved = secrets.filter((name) => !used.has(name)).map((name) => `\${secrets.${name}}`);
  }

  /** The files, secret or setting that the service has at `target`, in place of the `missing` one. */
  keptFile(draft: ServiceDraft, target: string, missing: string): MountedFiles | StoredFile | undefined {
    const spec = this.#specs.get(draft.name);
    if (spec === undefined) return undefined;
    const kept =
      spec.mountedFiles?.find((one) => one.target === normalPath(target)) ??
      writtenFields(spec).files?.find(({ path }) => path === target);
    if (kept !== undefined) draft.say(`It keeps the cluster's copy of ${missing}, which is not here.`);
    return kept;
  }

  /** The sources of its image, in place of a build context that is missing. */
  keptBuild(
    draft: ServiceDraft,
  ): { readonly source: NonNullable<ServiceSpec['source']>; readonly file: string } | undefined {
    const { source, dockerfile } = this.#specs.get(draft.name) ?? {};
    if (source === undefined || dockerfile === undefined) return undefined;
    draft.say("It keeps the cluster's copy of its build context, which is not here.");
    return { source, file: dockerfile.file };
  }

  /** The variables that `own` lacks and may have had from elsewhere, and those whose value it cannot express. */
  keptVariables(draft: ServiceDraft, own: Variables, isFromElsewhere: (name: string) => boolean): Variables {
    const spec = this.#specs.get(draft.name);
    const kept = Object.entries((spec && writtenFields(spec).env) ?? {}).filter(([name]) =>
      Object.hasOwn(own, name)
        ? this.#unresolved.some((reference) => own[name]?.includes(reference))
        : isFromElsewhere(name),
    );
    if (kept.length > 0) {
      const names = kept.map(([name]) => name).join(', ');
      draft.say(`It keeps the cluster's values of ${names}, which this directory does not set.`, 'env');
    }
    return Object.fromEntries(kept);
  }

  has({ name }: ServiceDraft): boolean {
    return this.#specs.has(name);
  }
}
