// What a feature declares in its schema.ts. features.ts lists the declarations.

import type { z } from 'zod';
import type { Template } from './refusals/template.ts';

type Schemas = Readonly<Record<string, z.ZodType>>;

export interface FeatureModel {
  /** Built with {@link commandSet}. */
  readonly commands: object;
  /** By kind. Each kind also needs a line in kinds.ts, which the CLI loads without zod. */
  readonly objects?: Schemas;
  /** Request and response bodies, by their names in the OpenAPI document. */
  readonly bodies?: Schemas;
  readonly responses?: Schemas;
  /** By their keys in `spec` of a manifest. */
  readonly sections?: Readonly<Record<string, ManifestSection>>;
  /** The wording of the reasons for which its apply.ts refuses commands, by their names. */
  readonly refusals?: Readonly<Record<string, Template>>;
}

export interface ManifestSection {
  /** The kind of the objects that it creates. Write it `as const`. */
  readonly kind: string;
  /** The CLI parses a manifest and the peer parses the result, so the schema must accept its own output. */
  readonly schema: z.ZodType;
}

/**
 * The kinds of a feature's commands. `commandType` exists only for the compiler. It is a function,
 * because the intersection of the unions of all features would have too many members.
 */
export type CommandSet<Body extends { readonly kind: string }> = Readonly<Record<Body['kind'], true>> & {
  readonly commandType?: () => Body;
};

export function commandSet<Body extends { readonly kind: string }>(
  kinds: Readonly<Record<Body['kind'], true>>,
): CommandSet<Body> {
  return kinds;
}

export type CommandsOf<Model> = Model extends {
  readonly commands: { readonly commandType?: () => infer Body };
}
  ? Extract<Body, { readonly kind: string }>
  : never;
