// What the leader answered to a question of this screen.

/** An answer, or why there is none; undefined while it is awaited. */
export type Answer<T> = { readonly value: T } | { readonly error: string } | undefined;

export const valueOf = <T>(answer: Answer<T>): T | undefined =>
  answer !== undefined && 'value' in answer ? answer.value : undefined;

/** Of a table without rows. `none`: that the answer has none. */
export function emptyText(answer: Answer<unknown>, none: string): string {
  if (answer === undefined) return 'waiting for the leader';
  return 'error' in answer ? answer.error : none;
}
