// Interprets the options of a container, for peers, agents and clients. Loads without zod.

import type { Workload } from '../objects.ts';

type Program = Pick<Workload, 'container'>;

/** Options that take `service:NAME`, to share a namespace with a container of the same app. */
export const namespaceOptions = ['network', 'pid', 'ipc'] as const;

/** The NAME of `service:NAME`. */
export const joinedServiceOf = (mode: unknown): string | undefined =>
  typeof mode === 'string' ? /^service:(.+)$/.exec(mode)?.[1] : undefined;

/** The services whose namespaces it shares. */
export const joinedServicesOf = ({ container }: Program): readonly string[] => [
  ...new Set(namespaceOptions.flatMap((option) => joinedServiceOf(container?.[option]) ?? [])),
];

/** It is on the network of its node or of another container, where a second copy would find its ports taken. */
export const sharesPorts = ({
  container,
}: {
  readonly container?: { readonly network?: unknown } | undefined;
}): boolean => container?.network === 'host' || joinedServiceOf(container?.network) !== undefined;

/** The options that need no app. */
const basicOptions: ReadonlySet<string> = new Set(['pull', 'credentials', 'user', 'healthcheck']);

/** Its other options. */
export const appOptionsOf = ({ container = {} }: Program): readonly string[] =>
  Object.keys(container).filter((option) => !basicOptions.has(option));

/** The mount options of each tmpfs, by its path. */
export const tmpfsOf = ({ container }: Program): Readonly<Record<string, string>> =>
  Object.fromEntries(
    (container?.tmpfs ?? []).map((entry) => {
      const [path = '', options = ''] = entry.split(':');
      return [path, options];
    }),
  );

/** Whether `mount` changes the SELinux labels or the mounts of its node, or sees those. */
export const hasMountOptions = (mount: {
  readonly relabel?: string | undefined;
  readonly propagation?: string | undefined;
  readonly optional?: true | undefined;
}): boolean => (mount.relabel ?? mount.propagation ?? mount.optional) !== undefined;

/** The paths at which its options mount something. */
export const optionTargetsOf = (program: Program): readonly string[] => [
  ...Object.keys(tmpfsOf(program)),
  ...(program.container?.shares ?? []).map(({ target }) => target),
];

/** Names that a shell can set. Only containers may have other variables. */
export const shellVariablePattern = /^[A-Za-z_]\w*$/;
