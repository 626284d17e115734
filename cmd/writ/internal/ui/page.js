
// Loads and refreshes the sections. Their HTML is escaped by the server.
const query = new URLSearchParams(location.search);
const sections = [...document.querySelectorAll("section")];
const palette = ["#4c82f0", "#e08a2e", "#2aa783", "#b467d8", "#dd5c7c", "#2fa6c9", "#96a02c", "#8a93a2"];
const formatNumber = new Intl.NumberFormat("en", {notation: "compact", maximumSignificantDigits: 3}).format;
// The page follows its anchor while sections above it load, until the user takes over.
let anchor = document.getElementById(location.hash.slice(1));

// patch changes only what differs, which keeps focus, selection and scroll positions.
function patch(old, next) {
  const wanted = [...next.childNodes];
  const shape = node => node && node.nodeName + (node.nodeName === "DIV" ? node.className : "");
  wanted.forEach((node, i) => {
    while (old.childNodes[i] && !wanted.slice(i).some(w => shape(w) === shape(old.childNodes[i]))) old.childNodes[i].remove();
    const current = old.childNodes[i];
    if (shape(current) !== shape(node)) return old.insertBefore(node, current ?? null);
    if (current.isEqualNode(node)) return;
    if (node.nodeType === Node.TEXT_NODE) return current.data = node.data;
    for (const name of current.getAttributeNames()) if (!node.hasAttribute(name)) current.removeAttribute(name);
    for (const {name, value} of node.attributes) current.setAttribute(name, value);
    if (!node.matches("[data-graph], [data-chart]")) patch(current, node);
  });
  while (old.childNodes.length > wanted.length) old.lastChild.remove();
}

function showGraph(box) {
  if (box.shown === box.dataset.graph) return;
  const {nodes, edges} = JSON.parse(box.shown = box.dataset.graph);
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const marker = append(svg, "marker", {id: "arrow", viewBox: "0 0 8 8", refX: 8, refY: 4, markerWidth: 6, markerHeight: 6, orient: "auto"});
  append(marker, "path", {d: "M0 0L8 4L0 8z"});
  drawGraph(append(svg, "g", {}), nodes, edges);
  svg.setAttribute("viewBox", `0 0 ${svg.getAttribute("width")} ${svg.getAttribute("height")}`);
  svg.setAttribute("aria-label", "Dependency graph");
  svg.style.minWidth = 0.7 * svg.getAttribute("width") + "px";
  box.replaceChildren(svg);
}

function showChart(box) {
  const {names, columns} = JSON.parse(box.dataset.chart), width = box.clientWidth, shape = JSON.stringify([names, width]);
  if (box.shown === shape) return box.plot.setData(columns);
  const axis = {stroke: "#808a98", font: "11px system-ui, sans-serif", ticks: {show: false}, grid: {stroke: "#808a9826", width: 1}};
  const formatTime = (plot, times, _, __, step) => times.map(t => new Date(t * 1000).toLocaleString([], step >= 86400 ? {month: "short", day: "numeric"} :
    {hour: "2-digit", minute: "2-digit", second: step < 60 ? "2-digit" : undefined, hourCycle: "h23"}));
  box.plot?.destroy();
  box.shown = shape;
  box.plot = new uPlot({
    width, height: 140, cursor: {y: false, drag: {x: false}}, scales: {y: {range: (_, min, max) => [Math.min(min, 0), max > 0 ? max * 1.1 : 1]}},
    axes: [{...axis, size: 24, space: 80, grid: {show: false}, values: formatTime}, {...axis, size: 52, values: (_, all) => all.map(formatNumber)}],
    series: [{}, ...names.map((label, i) => ({
      label, stroke: palette[i], width: 1.5, points: {size: 4, fill: palette[i]}, value: (_, v) => v == null ? "" : formatNumber(v),
    }))],
  }, columns, box);
}

function show(section, html) {
  const view = section.querySelector(".view"), template = document.createElement("template"), rows = view.querySelector(".rows");
  const follows = !rows || section.isFiltered || rows.scrollHeight - rows.scrollTop - rows.clientHeight < 8;
  // Someone who reads older log lines or selects text must not have them replaced.
  if (section.id === "logs" && !follows || !getSelection().isCollapsed && view.contains(getSelection().anchorNode)) return;
  const focused = view.contains(document.activeElement) && document.activeElement.getAttribute("href"), tag = document.activeElement.nodeName;
  template.innerHTML = html;
  patch(view, template.content);
  view.querySelectorAll("[data-graph]").forEach(showGraph);
  view.querySelectorAll("[data-chart]").forEach(showChart);
  if (focused && document.activeElement.getAttribute("href") !== focused) {
    [...view.querySelectorAll("a")].find(a => a.nodeName === tag && a.getAttribute("href") === focused)?.focus({preventScroll: true});
  }
  if (section.id === "logs") view.querySelector(".rows")?.scrollTo(0, 1e9);
  section.isFiltered = false;
  anchor?.scrollIntoView();
}

async function refresh(section) {
  clearTimeout(section.timer);
  section.request?.abort();
  const {signal} = section.request = new AbortController();
  try {
    const response = await fetch(`?section=${section.id}&${query}`, {signal: AbortSignal.any([signal, AbortSignal.timeout(section.id === "cluster" ? 10000 : 60000)])});
    if (!response.ok) throw new Error(await response.text());
    show(section, await response.text());
    section.classList.remove("stale");
  } catch (error) {
    if (signal.aborted) return;
    if (section.id === "cluster") show(section, `<p class="bad">writ does not answer, so this page is out of date. If it was restarted, open its new URL.</p>`);
    else section.classList.add("stale");
  }
  const again = () => document.hidden ? section.timer = setTimeout(again, 1000) : refresh(section);
  section.timer = setTimeout(again, section.matches(".slow") ? 15000 : 3000);
}

for (const control of document.querySelectorAll(".bar [name]")) {
  if (query.has(control.name)) control[control.type === "checkbox" ? "checked" : "value"] = query.get(control.name);
}
addEventListener("input", ({target}) => {
  const value = target.type === "checkbox" ? target.checked : target.value, section = target.closest("section");
  if (value) query.set(target.name, value); else query.delete(target.name);
  history.replaceState(null, "", "?" + query);
  section.isFiltered = true;
  clearTimeout(section.timer);
  section.timer = setTimeout(() => refresh(section), 200);
});
addEventListener("keydown", event => {
  const search = document.querySelector("[type=search]");
  if (event.key !== "/" || !search || event.target.matches("input:not([type=checkbox])")) return;
  event.preventDefault();
  search.focus();
});
for (const type of ["wheel", "keydown", "pointerdown"]) addEventListener(type, () => anchor = null);
addEventListener("resize", () => document.querySelectorAll("[data-chart]").forEach(showChart));
// A browser opens six connections, so what may be slow goes last.
sections.sort((a, b) => a.matches(".slow") - b.matches(".slow")).forEach(refresh);
