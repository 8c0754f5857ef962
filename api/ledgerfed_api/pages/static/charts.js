// Draws each figure[data-chart] (pages/figures.py) with uPlot. Colours and dashes come from results.css, and names are set as text.
const FONT = "12px system-ui, sans-serif", charts = new Map();
const ruler = Object.assign(document.createElement("canvas").getContext("2d"), { font: FONT });
const widthOf = texts => Math.max(0, ...texts.map(text => ruler.measureText(text).width));

function element(tag, className, text = "") {
  return Object.assign(document.createElement(tag), { className, textContent: text });
}

function number(value, digits = 4, short = false) {
  const size = Math.abs(value), notation = value && (size < 1e-4 || size >= 1e15) ? "scientific" : short && size >= 1e5 ? "compact" : "standard";
  const whole = notation === "standard" ? Math.ceil(Math.log10(size + 1)) : 0;
  return (value + 0).toLocaleString("en", { notation, maximumSignificantDigits: Math.max(digits, whole) });
}

// The fewest digits with which the ticks are told apart and evenly spaced.
function tickLabels(ticks) {
  const largest = Math.max(...ticks.map(Math.abs)), step = ticks[1] - ticks[0] || largest || 1;
  return ticks.map(tick => number(tick, Math.min(15, Math.max(3, 2 + Math.ceil(Math.log10(largest / step || 1)))), true));
}

class Chart {
  zoom = null;
  hidden = new Set();

  constructor(figure) {
    this.figure = figure;
    this.area = Object.assign(element("div", "area"), { tabIndex: 0, role: "group" });
    this.tip = Object.assign(element("div", "tip"), { role: "status" });
    this.legend = element("div", "legend");
    const tools = element("div", "tools"), bar = element("div", "bar");
    this.buttons = [["−", "Zoom out", 2, 0], ["+", "Zoom in", 0.5, 0], ["‹", "Earlier", 1, -0.5], ["›", "Later", 1, 0.5], ["All", "Show all", Infinity, 0]]
      .map(([sign, title, factor, shift]) => Object.assign(element("button", "", sign), { title, ariaLabel: title, onclick: () => this.move(factor, shift) }));
    tools.append(...this.buttons);
    bar.append(this.legend, tools);
    figure.replaceChildren(this.area, bar);
    this.area.addEventListener("keydown", event => this.step(event));
    this.area.addEventListener("blur", () => this.plot.setCursor({ left: -10, top: -10 }));
    this.sizes = new ResizeObserver(() => this.plot.setSize(this.size()));
    this.sizes.observe(this.area);
  }

  size() {
    return { width: this.area.clientWidth, height: this.area.clientWidth < 500 ? 240 : 280 };
  }

  // The whole horizontal axis, with room for a dot at each end.
  whole() {
    const { places } = this.data, [first, last] = [places[0], places.at(-1)];
    return first === last ? [first - 1, last + 1] : [first, last];
  }

  show(min, max) {
    const [first, last] = this.whole(), least = 2 * (last - first) / Math.max(2, this.data.places.length - 1);
    const span = Math.min(last - first, Math.max(least, max - min));
    min = Math.max(first, Math.min(last - span, (min + max - span) / 2));
    this.zoom = span < last - first ? [min, min + span] : null;
    [min, max] = this.zoom ?? [first, last];
    this.plot.setScale("x", { min, max });
    const useless = [!this.zoom, span <= least * 1.001, min <= first, max >= last, !this.zoom];
    this.buttons.forEach((button, at) => { button.ariaDisabled = useless[at]; });
  }

  // The newest values matter most, so a view that ends with them keeps its end.
  move(factor, shift) {
    const [min, max] = this.zoom ?? this.whole(), [first, last] = this.whole();
    const span = Math.min(last - first, (max - min) * factor), middle = max >= last && !shift ? last - span / 2 : (min + max) / 2 + shift * span;
    this.show(middle - span / 2, middle + span / 2);
  }

  step(event) {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key], { plot } = this;
    if (!by) return;
    event.preventDefault();
    const seen = this.seen(), at = Math.max(seen[0], Math.min(seen.at(-1), (plot.cursor.idx ?? seen.at(-1) - by) + by));
    if (seen.length) plot.setCursor({ left: plot.valToPos(this.data.places[at], "x"), top: 0 });
  }

  seen() {
    const [min, max] = this.zoom ?? this.whole();
    return this.data.places.flatMap((place, at) => place >= min && place <= max ? [at] : []);
  }

  look(kind) {
    const probe = this.figure.appendChild(element("i", kind)), style = getComputedStyle(probe);
    const [dash, width, dot] = ["--dash", "--width", "--dot"].map(name => style.getPropertyValue(name));
    const found = { stroke: style.color, dash: dash.split(" ").map(Number).filter(Boolean).map(part => part * devicePixelRatio), width: Number(width) || 2, dot: Number(dot) || 6 };
    probe.remove();
    return found;
  }

  draw() {
    this.source = this.figure.dataset.chart;
    const { places, curves, bands, ends, title } = this.data = JSON.parse(this.source);
    const [ink, grid, shade] = ["ink", "grid", "shade"].map(kind => this.look(kind).stroke);
    const axis = { stroke: ink, font: FONT, grid: { stroke: grid, width: 1 }, ticks: { stroke: grid, width: 1, size: 4 }, gap: 3 };
    const edges = bands.flatMap(({ low, high }) => [high, low]), across = this.across();
    this.plot?.destroy();
    this.plot = new uPlot({
      ...this.size(), legend: { show: false }, padding: [10, across.room, 0, 0],
      scales: { x: { time: false, range: (_, min, max) => [min, max] }, y: ends ? { range: ends } : {} },
      axes: [{ ...axis, ...across.axis }, { ...axis, values: (_, ticks) => tickLabels(ticks), size: (_, labels) => Math.max(across.room, 12 + widthOf(labels ?? [])) }],
      series: [{}, ...edges.map(() => ({ stroke: "transparent", points: { show: false } })), ...curves.map(curve => this.series(curve))],
      bands: bands.map((_, at) => ({ series: [2 * at + 1, 2 * at + 2], fill: shade })),
      cursor: { y: false, drag: { x: true, y: false, setScale: false, dist: 8 }, bind: { dblclick: () => () => this.move(Infinity, 0) } },
      hooks: { setCursor: [plot => this.tell(plot)], setSelect: [plot => this.select(plot)], drawAxes: [plot => this.bars(plot, shade)] },
    }, [places, ...edges, ...curves.map(curve => curve.values)], this.area);
    this.plot.over.append(this.tip);
    for (const kind of ["pointerdown", "pointermove"]) this.plot.over.addEventListener(kind, event => {
      if (event.pointerType === "touch") this.plot.setCursor({ left: Math.max(0, event.offsetX), top: event.offsetY });
    });
    this.area.ariaLabel = `${title}. The arrow keys read its values.`;
    this.list();
    this.show(...this.zoom ?? this.whole());
  }

  series({ name, kind, values }) {
    const look = this.look(kind), lonely = values.flatMap((value, at) => value !== null && (values[at - 1] ?? values[at + 1] ?? null) === null ? [at] : []);
    return { ...look, show: !this.hidden.has(name), points: { show: false, filter: () => lonely.length ? lonely : null, size: look.dot, fill: look.stroke } };
  }

  // Ticks stand at whole rounds, or at places of the data: their labels are exact on any calendar and clock.
  across() {
    const { places, labels } = this.data;
    if (!labels) {
      const incrs = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap(power => [1, 2, 5].map(step => step * 10 ** power));
      const values = (_, ticks) => ticks.map(tick => tick < 0 ? "" : String(tick));
      return { room: 18, axis: { incrs, space: 50, size: 24, values, label: "round", labelFont: FONT, labelSize: 16 } };
    }
    const lines = labels.map(label => label.replace(/ (?=\d\d:)/, "\n")), width = widthOf([lines[0], lines.at(-1)].flatMap(label => label.split("\n")));
    const splits = (plot, _, min, max) => {
      const apart = (width + 24) * (max - min) / (plot.bbox.width / devicePixelRatio);
      return places.reduceRight((ticks, place) => place >= min && place <= max && !(ticks[0] - place < apart) ? [place, ...ticks] : ticks, []);
    };
    const incrs = [...Array(13).keys()].map(power => 10 ** power), values = (_, ticks) => ticks.map(tick => lines[places.indexOf(tick)]);
    return { room: Math.ceil(width / 2) + 2, axis: { incrs, splits, values, size: lines[0].includes("\n") ? 44 : 26 } };
  }

  // The ends of an interval at a single place enclose no area.
  bars(plot, shade) {
    for (const { low, high } of this.data.bands) {
      const known = low.flatMap((value, at) => value === null ? [] : [at]), [at] = known;
      if (known.length !== 1 || !this.seen().includes(at)) continue;
      const [top, bottom] = [high[at], low[at]].map(value => plot.valToPos(value, "y", true));
      plot.ctx.save();
      plot.ctx.fillStyle = shade;
      plot.ctx.fillRect(plot.valToPos(this.data.places[at], "x", true) - 5 * devicePixelRatio, top, 10 * devicePixelRatio, bottom - top);
      plot.ctx.restore();
    }
  }

  select(plot) {
    const { left, width } = plot.select;
    if (width) this.show(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  }

  list() {
    const { curves, bands } = this.data, faint = curves.filter(({ kind }) => kind === "faint").length;
    const focused = [...this.legend.children].indexOf(document.activeElement);
    const toggles = curves.flatMap(({ name, kind }, at) => {
      const button = Object.assign(entry("button", kind, name), { ariaPressed: !this.hidden.has(name) });
      button.onclick = () => {
        const show = button.ariaPressed = this.hidden.delete(name) || !this.hidden.add(name);
        this.plot.setSeries(1 + 2 * bands.length + at, { show });
      };
      return kind === "faint" ? [] : [button];
    });
    const rest = faint ? [entry("span", "faint", `${faint} more`)] : [];
    this.legend.replaceChildren(...toggles, ...rest, ...bands.map(({ name }, at) => entry("span", at ? "shade" : "shade inner", name)));
    this.legend.children[focused]?.focus({ preventScroll: true });
  }

  // Names the values under the cursor; of the many grey lines, only the nearest.
  tell(plot) {
    const { idx: at, left, top } = plot.cursor, { places, labels, curves, bands } = this.data;
    if (at === null || at === undefined || left < 0) return this.tip.replaceChildren();
    const known = curves.filter(({ name, values }) => values[at] !== null && !this.hidden.has(name));
    const away = ({ values }) => Math.abs(values[at] - plot.posToVal(top, "y"));
    const [nearest] = known.filter(({ kind }) => kind === "faint").sort((a, b) => away(a) - away(b));
    this.tip.replaceChildren(
      element("strong", "", labels ? labels[at] : `round ${places[at]}`),
      ...known.filter(curve => curve.kind !== "faint" || curve === nearest).map(({ name, kind, values }) => entry("div", kind, `${name}: ${number(values[at])}`)),
      ...bands.filter(({ low }) => low[at] !== null).map(({ name, low, high }) => entry("div", "shade", `${name}: ${number(low[at])} to ${number(high[at])}`)));
    const room = plot.over.clientWidth, width = this.tip.offsetWidth;
    this.tip.style.left = `${Math.max(-plot.over.offsetLeft, left > room / 2 ? left - width - 12 : Math.min(left + 12, room - width))}px`;
  }
}

function entry(tag, kind, text) {
  const found = element(tag, "");
  found.append(element("i", kind), text);
  return found;
}

function drawAll(always) {
  for (const [figure, chart] of charts) if (!figure.isConnected) { chart.sizes.disconnect(); chart.plot.destroy(); charts.delete(figure); }
  for (const figure of document.querySelectorAll("figure[data-chart]")) {
    if (!charts.has(figure)) charts.set(figure, figure.chart = new Chart(figure));
    if (always || figure.chart.source !== figure.dataset.chart) figure.chart.draw();
  }
}

drawAll(true);
document.addEventListener("renewed", () => drawAll(false));
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => drawAll(true));
