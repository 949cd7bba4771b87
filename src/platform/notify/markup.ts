// Escapes text for chat services.

export const forSlack = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

export const forDiscord = (text: string): string => text.replaceAll(/[\\*_~`|[\]<]/g, String.raw`\$&`);
