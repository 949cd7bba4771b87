// The result of a request that a view is waiting for.

/** A value or an error; undefined while the request is in flight. */
export type Fetched<T> = { readonly value: T } | { readonly error: string } | undefined;

export const valueOf = <T>(response: Fetched<T>): T | undefined =>
  response !== undefined && 'value' in response ? response.value : undefined;

/** The text of a table without rows. `none` is shown for an empty result. */
export function emptyText(response: Fetched<unknown>, none: string): string {
  if (response === undefined) return 'waiting for the leader';
  return 'error' in response ? response.error : none;
}
