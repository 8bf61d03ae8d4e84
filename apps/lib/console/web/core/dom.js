// Describes elements as plain objects and updates the document to match them. Only differences are written, so a
// refresh keeps the focus, the selection, scroll positions and what the user has typed. Strings always become text.

/**
 * Attributes, with these exceptions: `key` identifies an element among its siblings, `on...` sets a listener, `vars`
 * sets CSS custom properties, `value` and `checked` set the property, and `hook` is called after each update.
 * @typedef {Record<string, unknown>} Props
 * @typedef {{tag: string, props: Props, children: Child[]}} View
 * @typedef {View | string | number | null | undefined | false | ChildList} Child
 * @typedef {{length: number, [index: number]: Child}} ChildList
 * @typedef {{node: Element | Text, view: View | string, children: Map<string, Mounted>}} Mounted
 */

const SVG = "http://www.w3.org/2000/svg";

/** @type {WeakMap<Element, Map<string, Mounted>>} */
const roots = new WeakMap();

/**
 * @param {string} selector A tag name followed by class names, such as `td.number.muted`.
 * @param {Props | null} [props]
 * @param {Child[]} children
 * @returns {View}
 */
export function h(selector, props, ...children) {
  const [tag, ...classes] = selector.split(".");
  const names = [...classes, props?.class].filter(Boolean).join(" ");
  return { tag, props: { ...props, class: names || null }, children };
}

/**
 * Makes `content` the content of `root`.
 * @param {Element} root
 * @param {Child} content
 */
export function render(root, content) {
  /** @type {(() => void)[]} */
  const hooks = [];
  roots.set(root, patchChildren(root, roots.get(root) ?? new Map(), [content], hooks));
  hooks.forEach((hook) => hook());
}

/**
 * A child without a key is identified by its place in the nested lists, which an absent sibling does not change.
 * @param {Child[]} children
 * @param {string} prefix
 * @param {Map<string, View | string>} into
 */
function flatten(children, prefix, into) {
  children.forEach((child, index) => {
    if (Array.isArray(child)) {
      flatten(child, `${prefix}${index}.`, into);
    } else if (typeof child === "string" || typeof child === "number") {
      into.set(`${prefix}${index}`, String(child));
    } else if (child) {
      const view = /** @type {View} */ (child);
      const id = `${prefix}${view.tag}#${view.props.key}`;
      into.set(view.props.key == null || into.has(id) ? `${prefix}${index}${view.tag}` : id, view);
    }
  });
  return into;
}

/**
 * Moving a node would take the focus or the selection from it.
 * @param {Node} node
 */
function isInUse(node) {
  return node.contains(document.activeElement) || node.contains(document.getSelection()?.anchorNode ?? null);
}

/**
 * @param {Element} parent
 * @param {Map<string, Mounted>} before
 * @param {Child[]} children
 * @param {(() => void)[]} hooks
 */
function patchChildren(parent, before, children, hooks) {
  const wanted = flatten(children, "", new Map());
  for (const [id, mounted] of before) {
    if (!wanted.has(id)) mounted.node.remove();
  }
  /** @type {Map<string, Mounted>} */
  const after = new Map();
  let next = parent.firstChild;
  for (const [id, view] of wanted) {
    const mounted = before.get(id) ?? create(parent, view);
    update(mounted, view, hooks);
    if (mounted.node === next || (before.has(id) && isInUse(mounted.node))) next = mounted.node.nextSibling;
    else parent.insertBefore(mounted.node, next);
    after.set(id, mounted);
  }
  return after;
}

/**
 * @param {Element} parent
 * @param {View | string} view
 * @returns {Mounted}
 */
function create(parent, view) {
  if (typeof view === "string") return { node: document.createTextNode(view), view, children: new Map() };
  const isSvg = view.tag === "svg" || (parent.namespaceURI === SVG && parent.localName !== "foreignObject");
  const node = isSvg ? document.createElementNS(SVG, view.tag) : document.createElement(view.tag);
  return { node, view: { tag: view.tag, props: {}, children: [] }, children: new Map() };
}

/**
 * @param {Mounted} mounted
 * @param {View | string} view
 * @param {(() => void)[]} hooks
 */
function update(mounted, view, hooks) {
  const { node, view: previous } = mounted;
  mounted.view = view;
  if (typeof view === "string" || typeof previous === "string") {
    if (view !== previous) node.nodeValue = String(view);
    return;
  }
  const element = /** @type {HTMLElement} */ (node);
  // The options of a select must exist before its value is set.
  mounted.children = patchChildren(element, mounted.children, view.children, hooks);
  for (const name of Object.keys({ ...previous.props, ...view.props })) {
    if (view.props[name] !== previous.props[name]) setProp(element, name, view.props[name]);
  }
  const hook = view.props.hook;
  if (typeof hook === "function") hooks.push(() => hook(element));
}

/**
 * @param {HTMLElement} element
 * @param {string} name
 * @param {unknown} value
 */
function setProp(element, name, value) {
  if (name === "key" || name === "hook") return;
  if (name === "vars") {
    for (const [variable, text] of Object.entries(value ?? {})) element.style.setProperty(`--${variable}`, text);
  } else if (name.startsWith("on") || name === "checked") {
    Reflect.set(element, name, value ?? null);
  } else if (name === "value") {
    const text = value ?? "";
    if (element.localName === "option" || Reflect.get(element, name) !== text) Reflect.set(element, name, text);
  } else if (value == null || value === false) {
    element.removeAttribute(name);
  } else {
    element.setAttribute(name, value === true ? "" : String(value));
  }
}
