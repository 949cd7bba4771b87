// The users of processes. Each app has its own, and so has each preview (src/server/state/app-users.ts). Loads without zod.

/**
 * `[from, to)`. Above the ranges of /etc/subuid, systemd's containers and SSSD, and below those of rootful Podman. The first id is the
 * group of the servers of static sites.
 */
export const appIds = { from: 2_000_200_000, to: 2_147_000_000 } as const;
