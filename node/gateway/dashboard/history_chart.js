// One figure of the history: its latest value, and a chart.
import { h } from "./dom.js";
import { clock, count, duration } from "./format.js";
/** @import { Chart, ChartOptions } from "chart.js" */
/** @import { HistoryPoint } from "./protocol.js" */

const MINUTE_MS = 60_000;
/** @type {typeof Chart | undefined} */
const Library = Reflect.get(window, "Chart");

/** @param {string} figure */
const formatOf = (figure) => (figure.endsWith("_ms") ? duration : count);

class HistoryChart extends HTMLElement {
  static observedAttributes = ["data-points"];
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
    /** @type {[number, number][]} */
    const points = JSON.parse(this.dataset.points ?? "[]");
    const { color } = getComputedStyle(this);
    const isKnown = (/** @type {number} */ place) => points[place]?.[1] >= 0;
    this.#chart.data.datasets = [{
      data: points.map(([x, y]) => ({ x, y: y < 0 ? NaN : y })),
      borderColor: color,
      backgroundColor: color.replace("rgb(", "rgba(").replace(")", ", 0.12)"),
      borderWidth: 2,
      pointRadius: points.map((_, place) => (isKnown(place - 1) || isKnown(place + 1) ? 0 : 2)),
      fill: true,
    }];
    const max = points.at(-1)?.[0] ?? Date.now();
    const min = Math.min(points[0]?.[0] ?? max, max - 2 * MINUTE_MS);
    this.#chart.options = this.#options(min, max, getComputedStyle(this.#chart.canvas));
    this.#chart.update();
  };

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
            label: (item) => format(item.parsed.y),
          },
        },
      },
      scales: {
        x: {
          type: "linear", min, max,
          grid: { display: false, drawBorder: false },
          ticks: { ...ticks, count: 2, align: "inner", callback: (x) => clock(Number(x)) },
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

/**
 * @param {string} title @param {HistoryPoint[]} points @param {keyof HistoryPoint} figure
 * @param {string} tone
 */
export function historyChart(title, points, figure, tone) {
  const format = formatOf(figure);
  const values = points.map((point) => point[figure]);
  return h("section", { class: "card padded", "aria-label": title },
    h("h2", {}, title),
    h("p", { class: "figure" }, format(values.at(-1) ?? -1)),
    h("history-chart", {
      class: tone,
      role: "img",
      "aria-label": `The highest value in ten minutes was ${format(Math.max(0, ...values))}`,
      "data-figure": figure,
      "data-points": JSON.stringify(points.map((point) => [point.unix_ms, point[figure]])),
    }));
}
