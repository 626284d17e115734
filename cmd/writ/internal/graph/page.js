// Names and messages are untrusted. They reach the document only through textContent.
const find = selector => document.querySelector(selector);
const {graph, captions} = JSON.parse(find("#data").textContent);
graph.edges.forEach((edge, i) => edge.caption = captions[i]);

// Laying out more nodes and edges than this would freeze the page.
const maxDrawn = 600;
const ruler = document.createElement("canvas").getContext("2d");
let selected = null;

function append(parent, tag, attributes, text = "") {
  const element = document.createElementNS(parent.namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.textContent = text;
  return parent.appendChild(element);
}

const shorten = text => text.length > 40 ? text.slice(0, 39) + "…" : text;

function measure(text, bold) {
  ruler.font = `${bold ? "600 14px" : "12px"} system-ui, sans-serif`;
  return ruler.measureText(shorten(text)).width;
}

function describe(node) {
  const kind = [node.namespace, node.class || node.kind].filter(Boolean).join(" · ");
  return [node.name, kind, node.health?.message || node.health?.state].filter(Boolean);
}

function traverse(near, far) {
  const reached = new Set([selected]), edges = [];
  for (const id of reached) {
    for (const edge of graph.edges.filter(e => e[near] === id)) {
      edges.push(edge);
      if (!edge.undeclared) reached.add(edge[far]);
    }
  }
  return edges;
}

function drawNode(node, box, matches) {
  const group = append(find("#drawing"), "g", {
    class: `node ${node.health?.state || ""} ${matches ? "match" : ""}`,
    transform: `translate(${box.x} ${box.y})`, tabindex: 0, role: "button",
  });
  const lines = describe(node), {width, height} = box;
  append(group, "title", {}, [node.id, ...lines.slice(2)].join("\n"));
  append(group, "rect", {x: -width / 2, y: -height / 2, width, height, rx: node.namespace ? 6 : height / 2});
  lines.forEach((line, i) => append(group, "text", {y: 17 * i + 16 - height / 2}, shorten(line)));
  group.onclick = () => update(selected === node.id ? null : node.id);
  group.onkeydown = event => { if (event.key === "Enter") group.onclick(); };
}

function drawEdge(edge, {points, x, y, width}) {
  const group = append(find("#drawing"), "g", {class: `edge ${edge.verdict}`});
  append(group, "title", {}, edge.reason);
  // The line runs level under its label, so that it does not cross the text.
  const half = Math.sign(points.at(-1).x - points[0].x) * width / 2;
  append(group, "path", {d: "M" + points.map(p => p.x === x ? `${x - half} ${p.y}H${x + half}` : `${p.x} ${p.y}`).join("L")});
  append(group, "text", {x, y}, shorten(edge.caption));
}

function draw(nodes, edges, isMatch) {
  const layout = new dagre.graphlib.Graph({multigraph: true});
  layout.setGraph({rankdir: "LR", nodesep: 16, ranksep: 60, marginx: 16, marginy: 16});
  const keys = new Map(nodes.map((node, i) => [node.id, "n" + i]));
  for (const node of nodes) {
    const widths = describe(node).map((line, i) => measure(line, i === 0));
    layout.setNode(keys.get(node.id), {width: Math.max(...widths) + 28, height: 17 * widths.length + 14});
  }
  const keyOf = (edge, i) => ({v: keys.get(edge.from), w: keys.get(edge.to), name: "e" + i});
  edges.forEach((edge, i) => layout.setEdge(keyOf(edge, i), {width: measure(edge.caption), height: 14, labelpos: "l", labeloffset: 4}));
  dagre.layout(layout);
  for (const side of ["width", "height"]) find("svg").setAttribute(side, layout.graph()[side]);
  edges.forEach((edge, i) => drawEdge(edge, layout.edge(keyOf(edge, i))));
  for (const node of nodes) drawNode(node, layout.node(keys.get(node.id)), isMatch(node));
}

function update(selection) {
  selected = selection;
  const query = find("#search").value.trim().toLowerCase(), all = !find("#problems").checked;
  const contains = (...texts) => texts.join(" ").toLowerCase().includes(query);
  const shown = new Set(selected ? [selected] : graph.nodes
    .filter(n => contains(n.id, n.class) && (all || n.health && n.health.state !== "done")).map(n => n.id));
  const matches = new Set(selected || query ? shown : []);
  const edges = selected ? [...new Set([...traverse("from", "to"), ...traverse("to", "from")])] : graph.edges
    .filter(e => shown.has(e.from) || shown.has(e.to) || contains(e.from, e.to, e.caption))
    .filter(e => all || e.verdict !== "allowed" || e.phase && e.phase !== "Ready");

  find("tbody").replaceChildren();
  for (const edge of edges) {
    shown.add(edge.from).add(edge.to);
    const row = append(find("tbody"), "tr", {class: edge.verdict});
    const last = edge.lastAttempt ? ` (last attempt: ${edge.lastAttempt})` : "";
    for (const text of [edge.from, edge.to, edge.caption, edge.reason + last]) append(row, "td", {}, text);
  }
  const tooLarge = shown.size + edges.length > maxDrawn;
  find("#count").textContent = `${shown.size} of ${graph.nodes.length} nodes` +
    (tooLarge ? "; too many to draw, so search for some" : selected ? "; Escape clears the selection" : "");
  find("#drawing").replaceChildren();
  find("main").hidden = tooLarge || shown.size === 0;
  if (!find("main").hidden) draw(graph.nodes.filter(n => shown.has(n.id)), edges, n => matches.has(n.id));
}

find("#search").oninput = find("#problems").onchange = () => update(null);
document.onkeydown = event => { if (event.key === "Escape") update(null); };
update(null);
