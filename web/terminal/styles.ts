// Lets xterm.js style itself under `style-src 'self'`.
//
// It writes <style> elements and style attributes, which the policy blocks, and has no option for a nonce. The policy permits the CSS
// object model, so both are redirected there. Its option `documentOverride` does not reach all of its elements.

/** Returns the function that undoes it. */
export function redirectInlineStyles(): () => void {
  const create = document.createElement.bind(document);
  const before = [...document.adoptedStyleSheets];
  document.createElement = (tag: string): HTMLElement => {
    if (tag === 'style') return asStyleSheet(create('template'));
    return tag === 'span' ? Object.assign(create(tag), { setAttribute }) : create(tag);
  };
  return () => {
    Reflect.deleteProperty(document, 'createElement');
    document.adoptedStyleSheets = before;
  };
}

function asStyleSheet(element: HTMLElement): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets.push(sheet);
  return Object.defineProperty(element, 'textContent', {
    set: (css: string) => {
      sheet.replaceSync(css);
    },
  });
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === 'style') this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
}
