// What a feature declares in its apply.ts. features.ts lists the declarations.

import type { ApplyResult, CommandBody } from '../../model/command.ts';
import type { CommandOf } from './apply/validate.ts';
import type { CommandRoles } from './command-roles.ts';
import type { Overlay } from './overlay.ts';
import type { View } from './view.ts';

/** `sections` are those of all features, for a command that applies manifests. */
export type Applier<Body> = (
  overlay: Overlay,
  command: Body,
  sections: readonly SectionApplier[],
) => ApplyResult;

/** An apply function for each of these commands. */
export type Appliers<Body extends CommandBody> = {
  readonly [Kind in Body['kind']]: Applier<CommandOf<Kind>>;
};

/**
 * Applies one section of all manifests in the command, and prunes if the command says so. Runs before services, routes and jobs,
 * which may use what it creates, and also if no manifest has the section. A refusal discards the whole command.
 */
export type SectionApplier = (
  overlay: Overlay,
  command: CommandOf<'manifest.apply'>,
) => Extract<ApplyResult, { kind: 'applied' | 'refused' }>;

export interface FeatureState<Body extends CommandBody> {
  readonly appliers: Appliers<Body>;
  /** By the names of its manifest sections. */
  readonly sections?: Readonly<Record<string, SectionApplier>>;
  /** Runs after every command that was not refused, to update rows that derive from others. It must return early if none changed. */
  readonly afterCommand?: (overlay: Overlay, before: View) => void;
  /** The role of each command that a user can send, and of each of its fields. */
  readonly roles?: CommandRoles<Body>;
}
