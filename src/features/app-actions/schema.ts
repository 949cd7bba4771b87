// The commands that act on all members of an app (src/model/apps.ts). Each is one entry, so a refusal for one member changes none.

import { commandSet, type FeatureModel } from '../../model/feature.ts';

export type AppCommand =
  | { readonly kind: 'app.stop'; readonly name: string; readonly eject?: true; readonly ejecting?: true }
  | { readonly kind: 'app.start'; readonly name: string }
  | { readonly kind: 'app.restart'; readonly name: string; readonly pull?: true }
  /** `revision`: a log index; each service returns to the workload that it had then. Default: undo the last change. */
  | { readonly kind: 'app.undo'; readonly name: string; readonly revision?: number | undefined }
  | { readonly kind: 'app.protect'; readonly name: string }
  | { readonly kind: 'app.delete'; readonly name: string };

export const appActionModel = {
  commands: commandSet<AppCommand>({
    'app.stop': true,
    'app.start': true,
    'app.restart': true,
    'app.undo': true,
    'app.protect': true,
    'app.delete': true,
  }),
  refusals: {
    'no-such-app': (name: string) => `There is no app "${name}": \`orion get apps\` lists them.`,
    'app-stopped': (name: string) => `The app "${name}" is stopped: run \`orion start app/${name}\`.`,
    'no-earlier-app-revision': (name: string) => `No earlier revision of the app "${name}" is kept.`,
    'app-change-only-added': (name: string, ...services: string[]) =>
      `The last change of "${name}" only added ${services.join(', ')}, and an undo deletes nothing: run \`orion delete service ${services[0]}\`, ` +
      `or choose a revision for --to-revision from \`orion rollout history app/${name}\`.`,
    'no-such-app-revision': (name: string, revision: number) =>
      `The app "${name}" has no revision ${revision}: see \`orion rollout history app/${name}\`.`,
    'app-revision-current': (name: string, revision: number) =>
      `The services of "${name}" already run what they ran in revision ${revision}.`,
  },
} satisfies FeatureModel;
