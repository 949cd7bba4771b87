// The logger that every part takes. Secrets and payloads never go into a field.

/** Writes one line. `message` is constant, so that it can be searched for; `fields` vary. */
export type Log = (fields: object, message: string) => void;
