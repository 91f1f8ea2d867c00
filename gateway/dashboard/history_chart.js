// Charts of figures over time.
import { h } from "./dom.js";
import { clock, count, duration } from "./format.js";
/** @import { Chart, ChartOptions } from "chart.js" */
/** @import { HistoryPoint } from "./protocol.js" */

/**
 * @typedef {object} Line
 * @property {string} label empty if the chart has no other line
 * @property {string} tone
 * @property {[unixMs: number, value: number][]} points a negative value is unknown, and leaves a gap
 */

const MINUTE_MS = 60_000;
const FIGURES = /** @type {const} */ ([
  ["Messages a second", "messages_per_second", "accent"], ["Failures a second", "failures_per_second", "bad"],
  ["Dead letters a second", "lost_per_second", "warn"], ["Commit time", "commit_ms", "accent"],
]);
/** @type {typeof Chart | undefined} */
const Library = Reflect.get(window, "Chart");

/** @param {string} figure */
const formatOf = (figure) => (figure.endsWith("_ms") ? duration : count);

class HistoryChart extends HTMLElement {
  static observedAttributes = ["data-lines"];
  /** @type {Chart<"line"> | undefined} */
  #chart;

  connectedCallback() {
    const canvas = h("canvas");
    this.replaceChildren(Library ? canvas : "This program was built without Chart.js.");
    this.#chart = Library && new Library(canvas, { type: "line", data: { datasets: [] } });
    addEventListener("themechange", this.#draw);
    this.#draw();
  }

  disconnectedCallback() {
    removeEventListener("themechange", this.#draw);
    this.#chart?.destroy();
  }

  attributeChangedCallback() {
    this.#draw();
  }

  #draw = () => {
    if (!this.#chart) return;
    /** @type {Line[]} */
    const lines = JSON.parse(this.dataset.lines ?? "[]");
    this.#chart.data.datasets = lines.map((line) => this.#dataset(line));
    const points = lines[0]?.points ?? [];
    const max = points.at(-1)?.[0] ?? Date.now();
    const min = Math.min(points[0]?.[0] ?? max, max - 2 * MINUTE_MS);
    this.#chart.options = this.#options(min, max, getComputedStyle(this.#chart.canvas));
    this.#chart.update();
  };

  /** @param {Line} line */
  #dataset({ label, tone, points }) {
    // Only an element resolves a colour that depends on the theme.
    const sample = this.appendChild(h("span", { class: tone }));
    const { color } = getComputedStyle(sample);
    sample.remove();
    const isKnown = (/** @type {number} */ place) => points[place]?.[1] >= 0;
    return {
      label,
      data: points.map(([x, y]) => ({ x, y: y < 0 ? NaN : y })),
      borderColor: color,
      backgroundColor: color.replace("rgb(", "rgba(").replace(")", ", 0.12)"),
      borderWidth: 2,
      pointRadius: points.map((_, place) => (isKnown(place - 1) || isKnown(place + 1) ? 0 : 2)),
      fill: true,
    };
  }

  /**
   * @param {number} min @param {number} max @param {CSSStyleDeclaration} style
   * @returns {ChartOptions<"line">}
   */
  #options(min, max, { color, borderColor }) {
    const format = formatOf(this.dataset.figure ?? "");
    const ticks = { color, font: { size: 11 }, maxRotation: 0 };
    return {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      plugins: {
        legend: { display: false },
        tooltip: {
          displayColors: false,
          callbacks: {
            title: ([item]) => (item ? clock(item.parsed.x) : ""),
            label: (item) => `${format(item.parsed.y)} ${item.dataset.label}`,
          },
        },
      },
      scales: {
        x: {
          type: "linear", min, max,
          grid: { display: false, drawBorder: false },
          ticks: { ...ticks, count: 2, align: "inner", callback: (x) => clock(Number(x)).slice(-"00:00:00".length) },
        },
        y: {
          min: 0, suggestedMax: 1,
          grid: { color: borderColor, drawBorder: false },
          ticks: { ...ticks, maxTicksLimit: 4, callback: (y) => format(Number(y)) },
        },
      },
    };
  }
}
customElements.define("history-chart", HistoryChart);

/** @param {Line[]} lines @param {string} description for those who cannot see it */
export function lineChart(lines, description, figure = "") {
  return h("history-chart", {
    role: "img", "aria-label": description, "data-figure": figure, "data-lines": JSON.stringify(lines),
  });
}

/** Each figure of the history: its latest value, and its chart. @param {HistoryPoint[]} points */
export function historyCharts(points) {
  return h("div", { class: "charts" }, FIGURES.map(([title, figure, tone]) => {
    const format = formatOf(figure);
    const values = points.map((point) => point[figure]);
    return h("section", { class: "card padded", "aria-label": title },
      h("h2", {}, title),
      h("p", { class: "figure" }, format(values.at(-1) ?? -1)),
      lineChart([{ label: "", tone, points: points.map((point) => [point.unix_ms, point[figure]]) }],
        `The highest value in ten minutes was ${format(Math.max(0, ...values))}`, figure));
  }));
}
