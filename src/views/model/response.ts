// What the leader answered to a question of this screen.

/** An answer, or why there is none; undefined while it is awaited. */
export type Fetched<T> = { readonly value: T } | { readonly error: string } | undefined;

export const valueOf = <T>(response: Fetched<T>): T | undefined =>
  response !== undefined && 'value' in response ? response.value : undefined;

/** Of a table without rows. `none`: that the answer has none. */
export function emptyText(response: Fetched<unknown>, none: string): string {
  if (response === undefined) return 'waiting for the leader';
  return 'error' in response ? response.error : none;
}
