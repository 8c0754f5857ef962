// Marks each frame whose table or plot is too wide for it. On a phone, page.css then lists each row's cells below one
// another, with their headings; on a wider screen it says that the frame scrolls.
function label(table) {
  const [first, ...rows] = table.rows, headings = [...first.cells].map(cell => cell.textContent.trim());
  if (first.querySelector("td")) return; // it has no headings
  first.dataset.headings = "";
  for (const row of rows) {
    if (row.cells.length !== headings.length) continue;
    for (const cell of row.cells) cell.dataset.heading = headings[cell.cellIndex];
  }
}

function fit() {
  const frames = [...document.querySelectorAll("main div:is(.wide, .scroll)")];
  const { scrollX, scrollY } = window;
  for (const frame of frames) delete frame.dataset.overflows;
  for (const frame of frames.filter(one => one.scrollWidth > one.clientWidth + 1)) {
    const table = frame.querySelector(":scope > table:not(.stacked)"), isList = table && !frame.closest(".heat");
    if (isList) label(table);
    frame.dataset.overflows = isList ? "rows" : "whole";
  }
  if (window.scrollY !== scrollY) scrollTo(scrollX, scrollY); // the page was shorter for a moment
}

fit();
addEventListener("resize", fit);
document.addEventListener("renewed", fit);
document.addEventListener("toggle", fit, true);
