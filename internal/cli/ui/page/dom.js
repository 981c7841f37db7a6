// The only module that creates nodes. A string always becomes text, never markup.

const svgTags = new Set(['svg', 'polyline', 'polygon']);

// Control characters and bidirectional overrides in a name could hide or reorder the text around it.
const invisible = /[\p{C}\p{Zl}\p{Zp}]/gu;
const printable = (value) => String(value).replace(invisible, (c) => `\\u{${c.codePointAt(0).toString(16)}}`);

const isAbsent = (value) => value === undefined || value === null || value === false || value === '';

// h('a.chip.ok', {href}, 'text', [nodes]) returns an element. The attributes are optional, and absent values are skipped.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = svgTags.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  element.classList.add(...classes.filter(Boolean));
  if (children[0]?.constructor === Object) {
    for (const [name, value] of Object.entries(children.shift())) {
      if (!isAbsent(value)) setAttribute(element, name, printable(value));
    }
  }
  for (const child of children.flat(Infinity)) {
    if (!isAbsent(child)) element.append(child instanceof Node ? child : printable(child));
  }
  return element;
}

function setAttribute(element, name, value) {
  if (name === 'style') element.style.cssText = value; // The Content-Security-Policy rejects the attribute.
  else element.setAttribute(name, value);
}

// patch makes a node equal to another with few changes, so that an update keeps the focus and any selected text.
export function patch(node, wanted) {
  if (node.nodeName !== wanted.nodeName) return node.replaceWith(wanted);
  if (node instanceof Text) {
    if (node.data !== wanted.data) node.data = wanted.data;
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const {name, value} of wanted.attributes) {
    if (node.getAttribute(name) !== value) setAttribute(node, name, value);
  }
  if (node instanceof HTMLInputElement && node !== document.activeElement) node.value = wanted.value;

  const children = [...node.childNodes], wantedChildren = [...wanted.childNodes];
  wantedChildren.forEach((child, i) => (children[i] ? patch(children[i], child) : node.append(child)));
  children.slice(wantedChildren.length).forEach((child) => child.remove());
}
