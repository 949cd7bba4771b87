// The bounds of backups.

export const backupLimits = {
  targetsMax: 100,
  /** A password or the credentials of a target. Every order carries them. */
  secretBytesMax: 16_384,
} as const;
