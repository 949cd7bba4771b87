// What the API returns in the place of a value that the caller may not see.

export const hiddenText = '(hidden)';
