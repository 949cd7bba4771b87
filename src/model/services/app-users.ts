// The users of processes. Each app has its own, and so has each preview (src/server/state/app-users.ts). Loads without zod.

/**
 * `[from, to)`. Above the ranges of /etc/subuid, systemd's containers and SSSD, and below those of rootful Podman. The first id is the
 * group of the servers of static sites.
 */
export const appIds = { from: 2_000_200_000, to: 2_147_000_000 } as const;

/** For machines that cannot have those (agent/users/ids.ts). Debian reserves them, and systemd leaves them out (UIDS-GIDS.md). */
export const spareIds = { from: 60_706, to: 61_184 } as const;

export const isAppId = (id: number): boolean =>
  [appIds, spareIds].some(({ from, to }) => id >= from && id < to);
