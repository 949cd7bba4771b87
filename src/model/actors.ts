// The authors of changes that no token names.

/** Every caller of an insecure cluster. Below level 6, also the cluster itself. */
export const anonymousActor = 'anonymous';

/** The cluster itself, as when it reverts a failed rollout. No token can have this name. */
export const automaticActor = 'orion (automatic)';
