// Guesses whether a draft has a password, for a cluster that has no key to encrypt it (drafts.ts).

const hints = /pass|pw|secret|token|key|salt|credential|auth|:\S*@/i;

/** The name of a field counts if that is set, such as `token` or `isSecret`. */
export const mayHavePassword = (draft: unknown): boolean =>
  typeof draft === 'string'
    ? hints.test(draft)
    : Object.entries(draft ?? {}).some(
        ([field, value]: [string, unknown]) =>
          (Boolean(value) && hints.test(field)) || mayHavePassword(value),
      );
