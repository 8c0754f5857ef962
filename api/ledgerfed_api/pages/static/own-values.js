// Shows a site's own counts and quartiles of one column, beside the study's range.
export const element = (name, text = "", className = "") => Object.assign(document.createElement(name), { textContent: text, className });
const readable = number => number.toLocaleString("en", Math.abs(number) < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
const sentence = text => `${text[0].toUpperCase()}${text.slice(1)}.`;

// A box plot whose width is the study's range; values beyond that end at its edge.
function boxPlot([least, lower, median, upper, most], [low, high]) {
  const plot = element("div", "", "box-plot");
  const percent = value => 100 * Math.min(1, Math.max(0, (value - low) / (high - low)));
  for (const [part, from, to] of [["whisker", least, most], ["box", lower, upper], ["median", median, median]]) {
    const bar = plot.appendChild(element("span", "", part));
    bar.style.left = `${percent(from)}%`;
    bar.style.width = `${percent(to) - percent(from)}%`;
  }
  plot.title = `The study's range: ${readable(low)} to ${readable(high)}`;
  plot.ariaHidden = "true";
  return plot;
}

export function ownValues(count, { bounds, unit, event } = {}) {
  const parts = [];
  if (count.quartiles.length) {
    const [least, lower, median, upper, most] = count.quartiles.map(readable);
    parts.push(element("p", `Median ${median}${unit ? " " + unit : ""}, quartiles ${lower} and ${upper}; from ${least} to ${most}`));
  }
  const words = event === undefined ? new Map() : new Map([["0", "no event"], ["1", "the event"]]);
  const levels = Object.entries(count.levels).map(([level, rows]) => `${words.get(level) ?? level}: ${rows.toLocaleString("en")}`);
  if (levels.length) parts.push(element("p", levels.join(" · ")));
  if (count.rows) {
    const outside = count.outside ? `, ${count.outside} not allowed` : "";
    parts.push(element("small", `${count.missing} of ${count.rows} missing${outside}`, count.problem ? "bad" : ""));
  } else if (count.problem) parts.push(element("small", count.problem, "bad"));
  if (bounds && count.quartiles.length) parts.push(boxPlot(count.quartiles, JSON.parse(bounds)));
  if (count.doubt) parts.push(element("p", sentence(count.doubt), "doubt"));
  return parts;
}
